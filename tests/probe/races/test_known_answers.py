"""The applications in the shared data: each bug fails with its lines, and all else passes."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.shared import shared

pytestmark = pytest.mark.extended

KINDS = {
    "lost_update": "lost update",
    "check_then_update": "check, then update",
    "check_then_insert": "check, then insert",
    "write_skew": "write skew",
    "full_row_save": "full-row save",
    "deadlock": "deadlock",
}


@pytest.mark.parametrize("is_fixed", [False, True])
@pytest.mark.parametrize("database", ["sqlite", "postgresql"])
@pytest.mark.parametrize("app", ["django_shop", "flask_tickets", "fastapi_wallet"])
def test_rows(app, database, is_fixed, tmp_path, request):
    rows = map(json.loads, shared("races/expected.jsonl").read_text().splitlines())
    rows = [row for row in rows if row["app"] == app and row["kind"] in KINDS]
    rows = [row for row in rows if database in row["databases"] or row.get("sqlite_twin_unsafe")]
    shutil.copytree(shared(f"races/{app}"), tmp_path, dirs_exist_ok=True)
    shutil.copy(shared("races/database.py"), tmp_path)
    variables = {"FIXED": str(int(is_fixed)), "REDIS_URL": "memory://", "DATABASE_URL": ""}
    if database == "postgresql":
        variables |= request.getfixturevalue("postgres")
        variables["DATABASE_URL"] = f"postgresql:///{variables['PGDATABASE']}"
    program = Path(__file__).parent / "programs" / "known_cases.py"
    command = [sys.executable, program, *(row["case"] for row in rows)]
    found = json.loads(subprocess.check_output(command, cwd=tmp_path, env=os.environ | variables))
    for row in rows:
        message = found[row["case"]]
        if not row["bug"] or (is_fixed and database in row["databases"]):
            assert not message
            continue
        assert message.startswith(f"race ({KINDS[row['kind']]})"), (row["case"], message)
        assert f"{row['file']}:{row['write_line']} " in message
        if row["read_line"]:
            assert f"(stale) {row['file']}:{row['read_line']} " in " ".join(message.split())
        if database not in row["databases"]:
            assert "does nothing on SQLite" in message
