"""The log records of requests: which are kept, what they say, and that the program sees nothing."""

import json
import re
import sys

import pytest
from tests.support.spools import SERVER, list_pythons

pytestmark = pytest.mark.integration

PROGRAM = """
import logging, sys
from flask import Flask
from sqlalchemy import create_engine, text

class Lazy:
    def __str__(self):
        print("formatted")
        return "lazy"

class Counting(logging.Handler):
    def emit(self, record):
        print(sys._getframe(6).f_code.co_name, self.format(record)[:20], sorted(vars(record)))

app, log, engine = Flask("site"), logging.getLogger("shop"), create_engine("sqlite://")

@app.get("/logs")
def write_logs():
    log.info("below the level %s", Lazy())
    log.warning("by the last resort %s", Lazy())
    log.warning("get http://me:secret@host/?token=secret&page=2 " + "x" * 5000)
    logging.basicConfig(level="INFO", format="%(name)s")
    log.addHandler(Counting())
    log.info("for two handlers")
    logging.getLogger("sqlalchemy.engine").setLevel("INFO")
    try:
        engine.connect().execute(text("SELECT nothing_, :value"), {"value": "secret"})
    except Exception as error:
        log.exception("failed: %s", error.args[0])
    return "", 500

@app.get("/many")
def write_many():
    for n in range(1002):
        logging.info("%d", n)
    logging.error("late")
    return {}["b"]

log.warning("outside")
for path in ("/logs", "/many"):
    app.test_client().get(path)
"""


@pytest.mark.parametrize("python", list_pythons("oldest"))
def test_a_request_has_its_records_and_prints_the_same(probe, python, tmp_path):
    (tmp_path / "main.py").write_text(PROGRAM)
    alone = probe.run("main.py", python=python, is_probed=False)
    assert alone[0] == 0, alone[2]
    status, out, err = probe.run("main.py", python=python)
    hook = (
        r'  File ".*guard.py", line \d+, in run_hooked\n.*\n'  # Python 3.9 keeps it in tracebacks
    )
    assert (status, out, re.sub(hook, "", err) if python != sys.executable else err) == alone
    assert probe.read_unseen() == []
    first, second = probe.read_spans(SERVER)
    lazy, long, shared, failed, *many, dropped, late, crash = records = probe.read_logs()
    assert [one["spanId"] for one in records] == [first["spanId"]] * 4 + [second["spanId"]] * 1003
    assert lazy == lazy | {
        "text": "by the last resort lazy",
        "logger": "shop",
        "severityNumber": 13,
        "traceId": first["traceId"],
        "code.function.name": "write_logs",
        "code.line.number": "20",
    }
    assert long["text"].startswith("get http://me:REDACTED@host/?token=REDACTED&page=2 x")
    assert (len(long["text"]), long["text"][-1]) == (4000, "…")
    assert (shared["text"], shared["severityText"]) == ("for two handlers", "INFO")
    assert failed["exception.type"] == "sqlalchemy.exc.OperationalError"
    assert "secret" not in json.dumps(records)
    assert [one["text"] for one in many] == [*map(str, range(1000))]
    assert "over 1,000 records" in dropped["text"]
    assert (late["text"], crash["exception.type"]) == ("late", "KeyError")
    assert first["status"]["message"].startswith("OperationalError: (sqlite3.")
    assert second["status"]["message"] == "KeyError: 'b'"
