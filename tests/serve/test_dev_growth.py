"""examples/growth under `dev`, on three databases. The advice is applied, and must help."""

import json
import re
import shutil
import subprocess
import sys
import uuid

import pytest
import sqlalchemy
from tests.support.dev_runs import DEV
from tests.support.helpdesk import running_helpdesk
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment

pytestmark = pytest.mark.extended

CLOSE = "            for number in", "            session.close()\n            for number in"
SHARE = "Session(create_engine(URL))", "Session(engine)"
PAGE = ".order_by(Message.id)", ".order_by(Message.id).limit(50)"
CROWD = """
import threading
from concurrent.futures import ThreadPoolExecutor
from sqlalchemy import Pool, event
from chat import app, engine

def get(path):
    return app.test_client().get(path)
"""


class Chat:
    def __init__(self, folder, url):
        self.folder, self.system = folder, re.match(r"\w+", url)[0]
        self._environment = clean_environment() | {"DATABASE_URL": url}
        self._environment["PYTHONDONTWRITEBYTECODE"] = "1"
        self._engine = connect(url)
        shutil.copy(ROOT / "examples/growth/chat.py", folder)
        self._run(sys.executable, "chat.py", "/say")

    def _run(self, *command):
        options = {"cwd": self.folder, "env": self._environment, "timeout": PATIENCE_S}
        return subprocess.check_output(command, text=True, **options).strip()

    def watch(self, program):
        """What it prints, and the findings by name, without those that depend on the machine."""
        (self.folder / "crowd.py").write_text(CROWD + program)
        options = "--json", "-o", "report.json", "--ignore", "pattern.gap,pattern.slow_query"
        printed = self._run(*DEV, *options, "--fail-on=never", "--", sys.executable, "crowd.py")
        report = (self.folder / "report.json").read_text()
        assert "indexes_not_checked" not in report
        return printed, {one["code"].split(".")[1]: one for one in json.loads(report)["findings"]}

    def edit(self, old, new):
        source = (self.folder / "chat.py").read_text()
        assert old in source
        (self.folder / "chat.py").write_text(source.replace(old, new))

    def ask(self, statement):
        with self._engine.connect() as connection:
            result = connection.exec_driver_sql(statement)
            return result.returns_rows and result.all()

    def grow(self, n_messages):
        rows = ", ".join(f"(1, 'a{nth}')" for nth in range(n_messages))
        self.ask(f"INSERT INTO message (room_id, author) VALUES {rows}")
        self.ask(f"INSERT INTO member (room_id) VALUES {', '.join(['(1)'] * 20)}")
        self.ask("ANALYZE TABLE message" if self.system == "mysql" else "ANALYZE")

    def explain(self, statement):
        how = "QUERY PLAN" if self.system == "sqlite" else ""
        return str(self.ask(f"EXPLAIN {how} {statement}"))


def connect(url):
    return sqlalchemy.create_engine(
        url, poolclass=sqlalchemy.NullPool, isolation_level="AUTOCOMMIT"
    )


@pytest.fixture(params=["sqlite", "postgresql", "mariadb"])
def chat(request, tmp_path):
    if request.param == "sqlite":
        return Chat(tmp_path, f"sqlite:///{tmp_path}/chat.db")
    if request.param == "postgresql":
        url = "postgresql+psycopg://test@/{}?host=" + request.getfixturevalue("postgres_folder")
    else:
        url = "mysql+pymysql://test@/{}?unix_socket=" + request.getfixturevalue("mysql_socket")
    with connect(url.format("postgres" if "psycopg" in url else "")).connect() as server:
        server.exec_driver_sql(f"CREATE DATABASE {(name := f'chat_{uuid.uuid4().hex}')}")
    return Chat(tmp_path, url.format(name))


def test_an_index_changes_the_plan(chat):
    program, query = (
        "get('/count'); get('/say')",
        "SELECT count(*) FROM message WHERE author = 'ann'",
    )
    [finding] = chat.watch(program)[1].values()
    assert finding["harm"] == "time_lost"
    assert "set index=True on Message.author" in json.dumps(finding)
    chat.grow(6000)
    assert re.search("SCAN|Seq Scan|'ALL'", chat.explain(query))
    chat.ask(finding["evidence"]["sql"])
    assert re.search(
        "(INDEX|Scan using|Index Scan on|'ref',) '?ix_message_author", chat.explain(query)
    )
    assert chat.watch(program)[1] == {}


def test_subqueries_give_the_same_counts_without_the_product(chat):
    program = """
@event.listens_for(engine, "before_execute")
def show(_connection, query, *_):
    print(query.compile(engine, compile_kwargs={"literal_binds": True}))
print(get("/statistics").json)"""
    chat.grow(500)
    before, found = chat.watch(program)
    assert found["multiplied_rows"]["harm"] == "time_lost"
    advised = found["multiplied_rows"]["evidence"]["subquery"]
    for model in ("Member", "Message"):
        chat.edit(f"func.count(distinct({model}.id))", advised.replace("Member", model))
        chat.edit(f".outerjoin({model})", "")
    after, found = chat.watch(program)
    (old, old_counts), (new, new_counts) = (text.rsplit("\n", 1) for text in (before, after))
    assert (old_counts, new_counts, found) == ("[20, 502]", "[20, 502]", {})
    assert [len(re.findall("SUBQUERY|SubPlan", chat.explain(one))) for one in (old, new)] == [0, 2]


def test_a_whole_table_becomes_a_large_result_and_a_page_ends_both(chat):
    program = "get('/say'); print(len(get('/history').json))"
    assert {k: f["harm"] for k, f in chat.watch(program)[1].items()} == {
        "unbounded_result": "minor"
    }
    chat.grow(6000)
    printed, found = chat.watch(program)
    assert int(printed) == found["large_result"]["evidence"]["rows"] == 6006
    assert found["unbounded_result"]["explained_by"] == "pattern.large_result"
    chat.edit(*PAGE)
    assert chat.watch(program) == ("50", {})


def test_closing_the_session_lets_others_pass_two_listeners(chat):
    program = """
streams = [get("/events") for _ in range(2)]
print(engine.pool.checkedout(), get("/say").status_code)
[(one.text, one.close()) for one in streams]"""
    printed, found = chat.watch(program)
    assert printed == "2 500"
    assert "/events holds 2 connections, so GET /say gets none" in found["pool_timeout"]["message"]
    assert found["pool_timeout"]["evidence"]["known_by"] == "checkouts"
    assert [name for name, one in found.items() if not one.get("explained_by")] == [
        "held_connection"
    ]
    chat.edit(*CLOSE)
    assert chat.watch(program) == ("0 200", {})


def test_one_connection_for_each_request_ends_the_deadlock(chat):
    program = """
get("/greeting")
together = [threading.Barrier(2)] * 2  # each gets its first connection before either goes on
event.listen(engine, "checkout", lambda *_: together and together.pop().wait())
with ThreadPoolExecutor(2) as users:
    print(max(one.status_code for one in users.map(get, ["/greeting"] * 2)))"""
    printed, found = chat.watch(program)
    assert (printed, found["pool_timeout"]["explained_by"]) == ("500", "pattern.second_connection")
    chat.edit('        return f"{count', '        session.close()\n        return f"{count')
    assert chat.watch(program) == ("200", {})


def test_one_engine_connects_once(chat):
    program = """
opened = []
event.listen(Pool, "connect", lambda *_: opened.append(1))
[get("/report") for _ in range(8)]
print(len(opened))"""
    printed, found = chat.watch(program)
    assert (printed, [*found]) == ("8", ["pool_per_request"])
    chat.edit(*SHARE)
    assert chat.watch(program) == ("1", {})


@pytest.fixture
def dev(tmp_path):
    (tmp_path / "helpdesk").mkdir()
    shutil.copy(ROOT / "examples/growth/chat.py", tmp_path / "helpdesk/manage.py")
    with running_helpdesk(tmp_path) as session:
        yield session


def test_only_the_migration_confirms_an_index(dev):
    assert "missing index" not in dev.visit("/count")
    dev.send("/say")
    dev.read_until("GET /count reads all of message")
    dev.edit("manage.py", "(String(40))\n    sent", "(String(40), index=True)\n    sent")
    assert "unchanged: still missing index" in dev.visit("/count")
    with connect(f"sqlite:///{dev.folder}/chat.db").connect() as database:
        database.exec_driver_sql("CREATE INDEX authors ON message (author)")
    assert dev.visit("/count") == "200 1 query fixed: an index serves message.author"
    assert "nothing left to fix; 1 fixed" in dev.finish()


def test_edits_confirm_the_fixes_of_connections(dev):
    dev.send("/report", "/report", "/greeting")
    assert "held connection" in dev.visit("/events")
    dev.edit("manage.py", *CLOSE)
    assert "fixed: no held connection any more" in dev.visit("/events")
    assert "unchanged: still second connection" in dev.visit("/greeting")
    assert "not confirmed: this request made a pool too" in dev.visit("/report")
    dev.edit("manage.py", *SHARE)
    dev.edit("manage.py", '        return f"{count', '    return f"{count')
    assert "fixed: no pool per request any more" in dev.visit("/report")
    assert "fixed: no second connection any more" in dev.visit("/greeting")
    assert "nothing left to fix; 3 fixed" in dev.finish()
