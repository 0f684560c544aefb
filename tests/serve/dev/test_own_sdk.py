"""Under `dev`, the requests of a program with its own SDK get lines, and its edits are followed."""

import json
import os
import signal
import sys
import time
from dataclasses import replace
from pathlib import Path

import pytest
from tests.support.dev_runs import read_until, running
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, SERVER, host
from tests.support.judged_store import SECOND, START, judged_store, make_options
from tests.support.request_worlds import Script

from spanproof.formats.store.records import Record
from spanproof.serve.dev import processes, restarts, versions
from spanproof.serve.dev.restarts import Restarts, Run
from spanproof.serve.edits import history
from spanproof.serve.json_requests import convert_json
from spanproof.serve.judge.messages import Served

pytestmark = pytest.mark.integration

WEB, BILLING = host("web"), host("billing")
LOOP = [f"SELECT name FROM author WHERE id = {nth}" for nth in range(20)]
JOIN = ["SELECT title, name FROM book JOIN author ON author.id = book.author"]


class Shop:
    """A project, the starts of its server, and the judge. Edits take place at the store's time."""

    def __init__(self, store, project):
        self.store, self.project, self.starts, self.edits = store, project, {}, {}
        self._script, self._now_ms = Script(0), 0

    def edit(self, name):
        (self.project / name).parent.mkdir(exist_ok=True)
        (self.project / name).write_text(f"edited = {self.store.now}")
        os.utime(self.project / name, ns=(self.store.now, self.store.now))
        self.edits[str(self.project / name)] = self.store.now
        self.store.now += SECOND

    def restart(self):
        self.starts[str(len(self.starts)), 0] = self.store.now

    def add(self, name, kind, parent=None, on=WEB, **attributes):
        self._now_ms += 2 if parent else 1000
        return self._script.add(
            on, name, kind, self._now_ms, 1 if parent else 200, parent, attributes
        )

    def serve(self, statements=(), parent=None, on=WEB):
        """Return the spans of a request, with its own last."""
        request = {"http.request.method": "GET", "url.path": "/books", "http.route": "/books"}
        entry = self.add("GET /books", SERVER, parent, on, **request, **{"http.status_code": 200})
        return [*(self.query(text, entry) for text in statements), entry]

    def query(self, text, parent):
        return self.add("SELECT", CLIENT, parent, **{"db.system": "mysql", "db.statement": text})

    def export(self, spans):
        """Return the lines that follow."""
        self.store.messages.clear()
        self.store.send(b"".join(span.encoded() for span in spans))
        self.store.settle(2)
        return [one for one in self.store.messages if isinstance(one, Served)]


@pytest.fixture
def shop(tmp_path, monkeypatch):
    (project := tmp_path / "shop").mkdir()
    options = make_options(quiet=0.5)
    plan, run = options.plan.adapt_to_development(project), Run(0, START, project)
    with judged_store(tmp_path / "store", replace(options, plan=plan, run=run)) as store:
        shop = Shop(store, project)
        monkeypatch.setattr(processes, "list_servers", lambda _pid: dict(shop.starts))
        monkeypatch.setattr(restarts, "read_times", lambda paths: [*map(shop.edits.get, paths)])
        monkeypatch.setattr(history, "read_change_time", lambda status: status.st_mtime_ns)
        yield shop


def test_a_request_gets_one_line_however_its_spans_arrive(shop):
    *queries, entry = shop.serve(LOOP)
    assert shop.export(queries[:5]) == []
    [line] = shop.export([*queries[5:], entry])
    assert (line.name, line.status, line.n_queries, line.remark) == ("GET /books", 200, 20, "N+1")
    call = shop.add("GET", CLIENT, entry)
    assert shop.export([call]) == []
    assert [one.route for one in shop.export(shop.serve((), call, BILLING))] == [
        "billing · GET /books"
    ]


def test_a_query_counts_once_and_only_requests_and_tasks_get_a_line(shop):
    [of_orm, entry] = shop.serve(JOIN)
    others = [shop.query(*JOIN, of_orm), shop.add("GET", CLIENT, entry)]
    others += shop.add("migrate", INTERNAL), shop.add("process mail", CONSUMER)
    lines = shop.export([*others, of_orm, entry])
    assert {one.name: one.n_queries for one in lines} == {"GET /books": 1, "process mail": 0}


@pytest.mark.parametrize(
    ("edited", "restarts", "expected"),
    [
        ("main.go", True, ("fixed", "20 → 1 query")),
        ("application.properties", True, ("fixed", "20 → 1 query")),
        ("build/Cart.java", True, ("fixed", "20 → 1 query")),
        ("main.go", False, ("", "")),
        ("shop.log", True, ("", "")),
        ("vendor/made.go", True, ("", "")),
    ],
)
def test_a_fix_needs_an_edit_and_a_restart(shop, edited, restarts, expected):
    if edited.startswith("vendor"):
        shop.edit("go.mod")
    shop.restart()
    shop.export(shop.serve(LOOP))
    shop.edit(edited)
    if restarts:
        shop.restart()
    [line] = shop.export(shop.serve(JOIN))
    assert (line.change, line.remark) == expected


@pytest.mark.parametrize(
    ("keys", "change"), [("in (?)", "fixed"), ("= any (?)", "fixed"), ("=?", "same")]
)
def test_a_relation_that_hibernate_now_loads_in_a_batch_is_fixed(shop, keys, change):
    def serve(keys, n_loads):
        *loads, entry = shop.serve([f"select b.id from book b where b.author_id {keys}"] * n_loads)
        for load in loads:
            load.attributes["spanproof.orm.relation"] = "Author.books"
            load.attributes["spanproof.orm.fetch"] = "lazy collection"
        return shop.export([*loads, entry])

    shop.restart()
    serve("=?", 20)
    shop.edit("Author.java")
    shop.restart()
    [line] = serve(keys, 1)
    assert line.change == change


@pytest.mark.parametrize(("restarts", "change"), [(True, "fixed"), (False, "")])
def test_a_start_that_the_spans_name_needs_no_new_process(shop, restarts, change):
    def serve(statements, start_ns):
        *queries, entry = shop.serve(statements)
        entry.attributes["spanproof.code.started"] = str(start_ns)
        return shop.export([*queries, entry])

    shop.restart()
    serve(LOOP, first_ns := shop.store.now)
    shop.edit("Cart.java")
    [line] = serve(JOIN, shop.store.now if restarts else first_ns)
    assert line.change == change


def encode(scope, resource):
    attributes = [{"key": key, "value": value} for key, value in resource.items()]
    spans = [{"traceId": "1" * 32, "spanId": "1" * 16}]
    part = {"resource": {"attributes": attributes}}
    part["scopeSpans"] = [{"scope": {"name": scope}, "spans": spans}]
    return convert_json("traces", json.dumps({"resourceSpans": [part]}).encode()).data


def test_only_the_spans_of_an_sdk_in_this_run_get_a_version(tmp_path):
    find = Restarts(Run(os.getpid(), START, tmp_path)).find_version
    node = {
        "process.pid": {"intValue": 4000000},
        "telemetry.sdk.language": {"stringValue": "nodejs"},
    }
    assert versions.is_certain(find(Record(0, "traces", START, encode("otelhttp", {}))))
    assert not find(Record(0, "traces", START - 1, encode("otelhttp", {})))
    assert not find(Record(0, "logs", START, b""))
    assert not find(Record(0, "traces", START, encode("spanproof.probe", {})))
    assert not find(Record(0, "traces", START, encode("mongodb", node)))


SERVER_SCRIPT = """import signal, socket, sys
signal.signal(signal.SIGINT, lambda *_: sys.exit({status}))
with socket.create_server(("127.0.0.1", 0)):
    print("listening", file=sys.stderr, flush=True)
    signal.pause()
"""


@pytest.mark.extended
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows the processes")
@pytest.mark.parametrize(("status", "is_kept"), [(1, False), (2, True)])
def test_a_server_without_an_sdk_is_told_so_and_may_be_interrupted(
    status, is_kept, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    Path("go.mod").write_text("module shop")
    Path("go").write_text(f"#!{sys.executable} -I\n{SERVER_SCRIPT.format(status=status)}")
    Path("go").chmod(0o700)
    before_ns = time.time_ns()
    with running("--", "./go", "run", ".") as process:
        live = read_until(process, "help:")
        [started_ns] = processes.list_servers(process.pid).values()
        os.killpg(process.pid, signal.SIGINT)
        ending = process.stderr.read()
        assert process.wait() == (status if is_kept else 3)
    assert before_ns < started_ns < time.time_ns()
    assert "spanproof: no spans have arrived: go.mod has no OpenTelemetry SDK" in live
    assert ("ended with status" in ending) == is_kept
    assert "unknown: no spans arrived: go.mod has no OpenTelemetry SDK" in ending
