"""The program stays as it is, whatever the probe does; and what the probe misses, it says."""

import os
import signal
import sys
from collections import Counter
from pathlib import Path

import pytest
from tests.support.spools import CLIENT, list_pythons

pytestmark = pytest.mark.integration

every_python = pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
QUERY = "import sqlite3\nsqlite3.connect(':memory:').execute('SELECT 1')\n"


def write(folder, name, source):
    (folder / name).parent.mkdir(exist_ok=True, parents=True)
    (folder / name).write_text(source)
    return name


LOOKING_AROUND = """
import gc, os, pickle, random, sqlite3, sys, threading, warnings, weakref

class Resource:
    pass

def work():
    resource = Resource()
    sqlite3.connect(":memory:").execute("SELECT 1").connection.close()
    print(sorted(locals()), sys._getframe().f_lineno)
    print(sys._getframe().f_lineno)
    return weakref.ref(resource)

gc.disable()
random.seed(1)
print(work()(), random.random(), sys.path, threading.active_count(), sys.customised)
print(type(sqlite3.connect(":memory:")), sqlite3.connect.__name__)

class Own(sqlite3.Connection):
    connect = sqlite3.connect

    def cursor(self):
        return super().cursor(type("Rows", (sqlite3.Cursor,), {}))

own = Own(":memory:").connect(":memory:", factory=Own)
print(type(own.cursor()), pickle.loads(pickle.dumps(sqlite3.connect)) is sqlite3.connect)
sys.exit(7)
"""


@every_python
def test_the_program_sees_no_difference(probe, python, tmp_path):
    write(tmp_path, "site/sitecustomize.py", "import sys; sys.customised = True")
    script, site = write(tmp_path, "main.py", LOOKING_AROUND), str(tmp_path / "site")
    alone = probe.run(script, python=python, is_probed=False, PYTHONPATH=site)
    assert alone[0] == 7
    assert probe.run(script, python=python, PYTHONPATH=site) == alone
    assert len(probe.read_spans(CLIENT)) == 1


def test_a_traceback_has_no_frame_of_the_probe(probe, tmp_path):
    script = write(tmp_path, "main.py", QUERY.replace("SELECT 1", "SELECT no_column"))
    assert probe.run(script) == probe.run(script, is_probed=False)
    write(tmp_path, "psycopg.py", "raise KeyError")
    assert probe.run("-c", "import psycopg") == probe.run("-c", "import psycopg", is_probed=False)


@every_python
def test_a_process_without_a_hooked_library_loads_almost_nothing(probe, python):
    program = "import sys; print(*sys.modules)"
    alone, probed = (
        set(probe.run("-c", program, python=python, is_probed=is_probed)[1].split())
        for is_probed in (False, True)
    )
    own = {f"_spanproof_probe.{name}" for name in ("import_hooks", "libraries", "spool", "system")}
    assert probed - alone <= {*own, "_spanproof_probe", "__future__", "_json"}
    assert probe.read_notices() == [{"started": "Python", "library": ""}]


def test_a_hook_that_fails_is_switched_off_and_reported_once(probe, tmp_path):
    source = """import sqlite3, sys
database = sqlite3.connect(":memory:")
database.execute("SELECT 1")
sys.modules["_spanproof_probe.calls"].read_statement = lambda *_: {}["secret"]
print([database.execute("SELECT ?", [n]).fetchone() for n in (2, 3)])
"""
    assert probe.run(write(tmp_path, "main.py", source)) == (0, "[(2,), (3,)]\n", "")
    failure = "the hook for sqlite3 failed and was switched off (KeyError at main.py:4)"
    assert probe.read_unseen() == [failure]
    assert probe.read_notices()[-1]["isHookOff"]
    assert len(probe.read_spans(CLIENT)) == 1


def test_a_library_that_has_changed_is_imported_all_the_same(probe, tmp_path):
    write(tmp_path, "psycopg.py", "print('another psycopg')")
    assert probe.run("-c", "import psycopg") == (0, "another psycopg\n", "")
    [unseen] = probe.read_unseen()
    assert unseen.startswith("the hook for psycopg failed and was switched off (AttributeError")


def test_a_database_library_without_a_hook_is_reported_unless_an_orm_loads_it(probe, tmp_path):
    for name in ("pymongo.py", "MySQLdb.py", "django/__init__.py"):
        write(tmp_path, name, "")
    write(tmp_path, "django/db/backends/mysql.py", "import MySQLdb")
    assert probe.run("-c", "import django.db.backends.mysql, pymongo")[0] == 0
    assert probe.read_unseen() == ["pymongo is loaded, but its queries are not traced"]


SERVING = """
import os, signal, sqlite3, sys, time, flask

app = flask.Flask(__name__)
app.get("/")(lambda: str(sqlite3.connect(":memory:").execute("SELECT 1").fetchone()))
app.test_client().get("/")
if not (child := os.fork()):
    app.test_client().get("/")
    os.kill(os.getpid(), signal.SIGKILL)
os.waitpid(child, 0)
time.time_ns = time.time = lambda: 0
sqlite3.connect(":memory:").execute("SELECT 2")
os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.extended
@pytest.mark.parametrize("start", ["", "from gevent import monkey; monkey.patch_all()"])
def test_spans_survive_a_fork_gevent_a_frozen_clock_and_a_kill(probe, start, tmp_path):
    script = write(tmp_path, "main.py", start + SERVING)
    assert probe.run(script) == (-signal.SIGKILL, "", "")
    spans = probe.read_spans()
    assert [span["name"] for span in spans] == [*["GET /", "SELECT"] * 2, "main.py", "SELECT"]
    assert len({span["spanId"] for span in spans}) == len(spans)


def test_a_process_outlives_the_spool(probe, tmp_path):
    probe.folder.rmdir()
    assert probe.run(write(tmp_path, "main.py", QUERY)) == (0, "", "")


@pytest.mark.skipif(not list(Path.home().glob(".pyenv/versions/2.7*")), reason="no Python 2.7")
def test_an_older_python_runs_without_the_probe(probe):
    python = next(Path.home().glob(".pyenv/versions/2.7*")) / "bin/python"
    assert probe.run("-Bc", "print 1", python=str(python)) == (0, "1\n", "")
    assert probe.read_lines() == []


def test_an_installed_application_has_its_own_lines(probe, tmp_path):
    source = SERVING.partition("app.test_client")[0]
    write(tmp_path, "site-packages/shop/__init__.py", source)
    script = write(tmp_path, "main.py", "import shop; shop.app.test_client().get('/')")
    assert probe.run(script, PYTHONPATH=str(tmp_path / "site-packages"))[0] == 0
    [query] = probe.read_spans(CLIENT)
    assert query["code.file.path"].endswith(f"shop{os.sep}__init__.py")


TESTS = """
import sqlite3, pytest, shop

@pytest.fixture
def filled():
    shop.report()

def test_report(filled):
    for _ in range(3):
        shop.count()
        shop.database.execute("SELECT 'of the test'")
    shop.report()
"""
SHOP = """
import sqlite3
database = sqlite3.connect(":memory:")
database.execute("SELECT 'on import'")

def count():
    database.execute("SELECT 1")

def report():
    count()
    count()
"""


@every_python
def test_each_function_that_a_test_calls_is_a_trace(probe, python, tmp_path):
    write(tmp_path, "shop.py", SHOP)
    if python == sys.executable:
        words = "-m", "pytest", "-p", "no:spanproof", write(tmp_path, "test_shop.py", TESTS)
    else:
        body = TESTS.partition("def test_report(filled):")[2].replace("\n", "\n    ")
        source = "import shop, unittest\nclass T(unittest.TestCase):\n"
        source += f"    def setUp(self): shop.report()\n    def test_report(self):{body}"
        words = "-m", "unittest", write(tmp_path, "test_shop.py", source)
    assert probe.run(*words, python=python, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")[0] == 0
    names = [span["name"] for span in probe.read_spans()]
    assert names == [*["count", "SELECT"] * 3, "report", "SELECT", "SELECT"]


HANDING_OVER = """
import flask, gevent, os, sqlite3, threading

app = flask.Flask(__name__)

def query(name):
    sqlite3.connect(":memory:").execute(name)

@app.get("/")
def serve():
    thread = threading.Thread(target=query, args=["VACUUM"])
    thread.run = thread.run  # as Sentry's SDK replaces it
    thread.start()
    thread.join()
    gevent.spawn(query, "ANALYZE").join()
    if not (child := os.fork()):
        query("REINDEX")
        os._exit(0)
    return str(os.waitpid(child, 0))

app.test_client().get("/")
"""


def test_threads_and_greenlets_work_for_their_request_and_a_fork_for_itself(probe, tmp_path):
    assert probe.run(write(tmp_path, "main.py", HANDING_OVER)) == (0, "", "")
    assert [call["name"] for call in probe.read_calls("/")] == ["VACUUM", "ANALYZE"]
    assert [span["name"] for span in probe.read_spans()[-2:]] == ["serve", "REINDEX"]


MESSAGES = """
import sqlite3, threading, socket, wsgiref.simple_server
from starlette.applications import Starlette
from starlette.routing import WebSocketRoute
from starlette.testclient import TestClient

def view(environ, start):
    start("200 OK", [])
    sqlite3.connect(":memory:").execute("SELECT 1")
    return []

async def chat(socket):
    await socket.accept()
    async for text in socket.iter_text():
        sqlite3.connect(":memory:").execute("SELECT 1")
        await socket.send_text(text)

server = wsgiref.simple_server.make_server("127.0.0.1", 0, view)
with TestClient(Starlette(routes=[WebSocketRoute("/", chat)])).websocket_connect("/") as client:
    for _ in range(2):
        with socket.create_connection(server.server_address) as browser:
            browser.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
            server.handle_request()
        client.send_text("a")
        client.receive_text()
"""


def test_each_message_and_each_plain_request_is_a_trace(probe, tmp_path):
    assert probe.run(write(tmp_path, "main.py", MESSAGES))[0] == 0
    assert [span["name"] for span in probe.read_spans()] == [
        "GET /",
        "SELECT",
        "chat",
        "SELECT",
    ] * 2


@pytest.mark.parametrize(
    "start",
    [
        "sys.settrace(type('T', (), {'__module__': 'coverage', '__call__': lambda s, *_: s})())",
        "from spanproof.probe import libraries; libraries.install_hooks()",
    ],
    ids=["traced", "twice"],
)
def test_a_job_keeps_its_calls_beside_another_tracer(probe, start, tmp_path):
    script = f"import sys\n{start}\nimport shop, threading\n"
    script += "for _ in 'ab': t = threading.Thread(target=shop.report); t.start(); t.join()\n"
    script += "shop.count(); shop.count()"
    write(tmp_path, "shop.py", SHOP.replace('":memory:"', '":memory:", check_same_thread=False'))
    assert probe.run(write(tmp_path, "main.py", script))[0] == 0
    calls = Counter(call["parentSpanId"] for call in probe.read_spans(CLIENT))
    assert list(calls.values()) == [3, 2, 2]


@pytest.mark.extended
def test_the_official_launcher_does_not_hide_the_probe(probe, tmp_path):
    launcher = Path(sys.executable).with_name("opentelemetry-instrument")
    off = {f"OTEL_{signal}_EXPORTER": "none" for signal in ("TRACES", "METRICS", "LOGS")}
    assert probe.run(launcher, sys.executable, write(tmp_path, "main.py", QUERY), **off)[0] == 0
    assert len(probe.read_spans(CLIENT)) == 1


STARTING = """
import contextlib, fastapi, sqlite3
from fastapi.testclient import TestClient

def query(statement):
    sqlite3.connect(":memory:").execute(statement)

@contextlib.asynccontextmanager
async def fill(app):
    query("VACUUM")
    yield

query("ANALYZE")
app = fastapi.FastAPI(lifespan=fill)
app.get("/")(lambda: query("REINDEX"))
with TestClient(app) as client:
    client.get("/")
"""


@pytest.mark.parametrize("python", list_pythons("newest"))
def test_the_start_of_a_server_is_no_job(probe, python, tmp_path):
    write(tmp_path, "main.py", STARTING)
    assert probe.run("-c", "import main", python=python)[0] == 0
    assert [span["name"] for span in probe.read_spans()] == ["GET /", "REINDEX"]
