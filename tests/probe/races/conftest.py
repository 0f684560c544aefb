import os
import shutil
import subprocess
import sys
import uuid
from contextlib import contextmanager
from pathlib import Path

import pytest
from tests.support.dev_runs import get, running
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.race_sessions import PROGRAMS, Session

collect_ignore_glob = ["*"] if sys.platform != "linux" else ["programs/*"]


@pytest.fixture
def postgres(postgres_folder):
    """libpq's variables for a new database, whose owner has only the right CREATEDB."""
    import psycopg

    name = f"app_{uuid.uuid4().hex[:8]}"
    Path(postgres_folder).chmod(0o755)
    login = {"host": postgres_folder, "user": "test", "dbname": "postgres"}
    with psycopg.connect(**login, autocommit=True) as admin:
        admin.execute(f"CREATE ROLE {name} LOGIN CREATEDB")
        admin.execute(f"CREATE DATABASE {name} OWNER {name} TEMPLATE template0 ENCODING UTF8")
        yield {"PGHOST": postgres_folder, "PGUSER": name, "PGDATABASE": name}
        owned = "SELECT datname::bytea FROM pg_database WHERE datdba = %s::regrole"
        assert admin.execute(owned, [name]).fetchall() == [(name.encode(),)]
        assert not admin.execute("SELECT FROM pg_roles WHERE rolname ~ '^spanproof'").rowcount
        admin.execute(f"DROP DATABASE {name} WITH (FORCE)")


@pytest.fixture
def run_suite(tmp_path, request):
    """Runs the tests of a program in a process of their own, as a user's would be."""

    def run(program, driver, *arguments, start=(sys.executable, "-m", "pytest"), status=0):
        shutil.copytree(PROGRAMS, tmp_path, dirs_exist_ok=True)
        variables = {"DRIVER": driver, "PYTHONPATH": str(ROOT / "src")}
        variables |= {} if "sqlite" in driver else request.getfixturevalue("postgres")
        result = subprocess.run(
            [*start, "-q", "--tb=short", program, *arguments],
            cwd=tmp_path,
            env=os.environ | variables | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
            timeout=1800,
            check=False,
        )
        assert result.returncode == status, result.stdout + result.stderr

    return run


@pytest.fixture
def dev(tmp_path, monkeypatch, request):
    shutil.copytree(PROGRAMS, tmp_path / "app")
    (tmp_path / "temporary").mkdir()
    monkeypatch.chdir(tmp_path / "app")

    @contextmanager
    def start(*command, driver="sqlite", options=(), is_server=True, is_busy=False, **variables):
        variables = {"DRIVER": driver, "TMPDIR": str(tmp_path / "temporary"), **variables}
        variables |= {"XDG_STATE_HOME": str(tmp_path), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        variables |= {"PYTEST_CURRENT_TEST": ""}
        variables |= {} if "sqlite" in driver else request.getfixturevalue("postgres")
        port = reserve_port()
        words = "--races", "--also", "json=report.json", *options, "--", *command
        with running(*words, *[str(port)] * is_server, is_busy=is_busy, **variables) as process:
            if is_server:
                get(process, port, "/process")
            yield Session(process, port)
        assert not [*(tmp_path / "temporary").glob("spanproof-*")]

    return start


@pytest.fixture
def broker():
    """A client of a new Redis."""
    import redis

    if not shutil.which("redis-server"):
        pytest.skip("it needs redis-server")
    port = reserve_port()
    command = "redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            next(line for line in server.stdout if "Ready to accept" in line)
            with redis.Redis("127.0.0.1", port) as client:
                yield client
        finally:
            server.kill()
