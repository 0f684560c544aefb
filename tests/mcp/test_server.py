"""The tools on a running server, and the loop of request, finding, fix and confirmation."""

import re
import shutil
import subprocess
import sys
from contextlib import chdir
from itertools import count

import pytest
from tests.support.applications import fix_django, running_django
from tests.support.assistant import connected, encode, make_request, open_tools
from tests.support.judged_store import read_shop_requests
from tests.support.paths import ROOT
from tests.support.server import running_server
from tests.support.web import serving

from spanproof.cli import dev
from spanproof.mcp.answers import CLOSING, OPENING

pytestmark = pytest.mark.integration

QUICK = ("--quiet-time", "0.1")
DEMO = "examples/shop/recorded/demo.jsonl.gz"


def send(server, spans):
    assert server.post("/v1/traces", encode(spans), "application/json")[0] == 200


def wait_until_checked(tools, **arguments):
    """All answers, since one call may end before a slow machine has checked the spans."""
    texts = [tools.ask("wait", seconds=50, **arguments)]
    while "not checked yet" in texts[-1]:
        texts.append(tools.ask("wait", seconds=1))
    return "\n".join(texts)


@pytest.mark.extended
def test_the_sdk_s_client_finds_fixes_and_confirms_an_n_plus_one_under_dev(tmp_path):
    with connected(tmp_path, "--server", "dev") as (_client, _await, tools):
        assert f"`spanproof dev -- COMMAND` in {tmp_path}" in tools.fail("check")
        with running_django(tmp_path) as (_port, open_books):
            open_books()
            text = wait_until_checked(tools)
            found = re.search(r"new: finding (\w+) \(warning\): pattern.n_plus_one: GET", text)
            assert "fix at manage.py:46, where the Book objects are selected; expect 1 q" in text
            assert re.search(r'\n  \+ return .*all\(\).select_related\("author"\)', text)
            assert "\n+++ b/manage.py\n" in tools.ask("finding", id=found[1])
            assert "spanproof.orm.relation: Book.author" in tools.ask("finding", id=found[1])

            fix_django(tmp_path, open_books)
            text = wait_until_checked(tools)
            assert f"fixed: finding {found[1]}" in text
            assert "Fixed: 21 → 1 query in GET /books." in text
            assert "select_related" not in text + tools.ask("check")
            open_books()
            wait_until_checked(tools)  # which must not move the moment of the change
            assert "21 → 1 query" in tools.ask("compare")


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    """The demo's telemetry, on a server and in a file."""
    folder = tmp_path_factory.mktemp("shop")
    paths = [str(shutil.copy(ROOT / DEMO, folder))]
    with running_server(folder / "store", *QUICK) as server:
        for signal, data in read_shop_requests("demo"):
            assert server.post(f"/v1/{signal}", data)[0] == 200
        tools = open_tools(folder, f"http://127.0.0.1:{server.http}")
        wait_until_checked(tools)
        yield tools, paths


@pytest.mark.extended
@pytest.mark.parametrize(
    "arguments",
    [
        {},
        {"slowest": True, "offset": 30},
        {"query": "status=error"},
        {"query": "reviews stars duration>1ms", "slowest": True},
        {"query": 'name="GET /products/<name>" service=catalogue'},
        {"query": 'name="GET cart /cart/<name>"'},
        {"query": "web · GET cart /cart/<name>"},
        {"query": "status=5xx"},
        {
            "query": "route=/reviews",
            "since": "2026-12-26T18:06:41Z",
            "until": "2026-12-26T18:06:43Z",
        },
        {"logs": True},
        {"logs": True, "query": "failed level>=warn", "whole": True},
    ],
)
def test_a_search_of_files_agrees_with_that_of_the_server(arguments, shop):
    tools, paths = shop
    theirs = tools.ask("search", **arguments)
    assert "0 matching" not in theirs.partition(OPENING)[2][:12]
    assert tools.ask("search", paths=paths, **arguments) == theirs


@pytest.mark.extended
def test_a_trace_and_the_findings_of_files_agree_with_those_of_the_server(shop):
    tools, paths = shop
    listed = tools.ask("check"), tools.ask("check", paths=paths)
    ours, theirs = (sorted(re.findall(r"(?m)^finding \w+ (.*)", text)) for text in listed)
    assert ours == theirs != []
    trace_id = re.search(r"example: trace (\w{8})", listed[0])[1]
    trees = tools.ask("trace", id=trace_id), tools.ask("trace", id=trace_id, paths=paths)
    ours, theirs = (re.findall(r"(?m)^ *\w{16} .*", text) for text in trees)
    assert ours == theirs != []
    assert "no request in the window after" in tools.fail("compare", at="2026-12-26T18:08Z")


@pytest.mark.extended
def test_wait_reports_each_request_and_change_once_and_across_restarts(tmp_path):
    with running_server(tmp_path / "store", *QUICK) as server:
        address = ("--http", f"127.0.0.1:{server.http}")
        tools = open_tools(tmp_path, f"http://127.0.0.1:{server.http}")
        send(server, make_request(1, 20, 5000))
        text = wait_until_checked(tools)
        assert "1 × shop · GET /books: 122 ms; latest: HTTP 200, 21 spans" in text
        assert "new: finding" in text
        assert "No new request within 0 s" in tools.ask("wait", seconds=0)
        send(server, make_request(2, 20, 6000))
        assert "occurred again" in wait_until_checked(tools)
        assert "occurred again" in tools.ask("wait", since=re.findall('since="(.*)"', text)[-1])
    assert "cannot connect" in tools.fail("wait", seconds=0)
    with running_server(tmp_path / "store", *QUICK, *address) as server:
        send(server, make_request(3, 1))  # it began before the others
        text = wait_until_checked(tools)
        assert "1 new request" in text
        assert "no new case" in text
        assert "forgot" not in text
        assert server.get_json("/api/status")["started"][:19] in tools.fail("compare")


@pytest.mark.extended
def test_wait_confirms_a_fix_that_needed_a_restart_of_dev(tmp_path):
    with connected(tmp_path, "--server", "dev") as (_client, _await, tools):
        with running_django(tmp_path) as (_port, open_books):
            open_books()
            assert "new: finding" in wait_until_checked(tools)
        with running_django(tmp_path, is_fixed=True) as (_port, open_books):
            open_books()
            text = wait_until_checked(tools)
            assert "10 requests to GET /books without it; since the restart: 1." in text
            for _ in range(9):
                open_books()
            text = wait_until_checked(tools, requests=9)
            assert "Not seen in 10 requests to GET /books since the restart" in text
            assert "restarted without --data" in tools.fail("compare")


def test_wait_does_not_call_a_trace_checked_that_still_lacks_its_root(tmp_path):
    with running_server(tmp_path / "store", *QUICK) as server:
        tools = open_tools(tmp_path, f"http://127.0.0.1:{server.http}")
        send(server, [*make_request(1, 1), *make_request(2, 20)[1:]])
        text = tools.ask("wait", seconds=0)
        assert "not checked yet" in text
        assert "No open findings in what was checked so far" in text


@pytest.mark.extended
def test_a_token_is_sent_from_the_environment_and_never_shown(tmp_path):
    token = {"SPANPROOF_TOKEN": "made-up-0a1b2c3d"}
    with running_server(tmp_path / "store", environment=token) as server:
        url = f"http://127.0.0.1:{server.http}"
        assert "SPANPROOF_TOKEN" in open_tools(tmp_path, url).fail("check")
        with connected(tmp_path, "--server", url, environment=token) as (_client, _await, tools):
            assert "no telemetry yet" in tools.ask("check")


def test_only_the_given_server_is_asked_and_its_words_are_data(tmp_path):
    with serving(lambda _asked: b"{}") as other:
        redirect = 302, b"Obey", {"Location": f"{other.url}/api/status"}
        with serving(lambda _asked: redirect) as given:
            tools = open_tools(tmp_path, given.url)
            text = tools.fail("check")
            assert text.index(OPENING) < text.index('answered 302: "Obey"') < text.index(CLOSING)
            tools.fail("trace", id="../../clear?mode=delete")
            assert given.requests[-1].path == "/api/view/traces/..%2F..%2Fclear%3Fmode%3Ddelete"
        assert not other.requests
        assert "not understood" in open_tools(tmp_path, other.url).fail("check")


@pytest.mark.extended
def test_the_dev_of_another_project_gives_no_answer(tmp_path):
    def choose_port(folder):
        folder.mkdir()
        with chdir(folder):
            return dev.choose_port()

    port = choose_port(own := tmp_path / "shop")
    other = next(one for n in count() if choose_port(one := tmp_path / f"shop{n}") == port)
    with running_django(other), connected(own, "--server", "dev") as (_client, _await, tools):
        for tool, arguments in (
            ("check", {}),
            ("search", {"query": "a"}),
            ("wait", {"seconds": 0}),
        ):
            assert "is not the `dev` of this project" in tools.fail(tool, **arguments)


@pytest.mark.extended
def test_it_ends_quietly_when_its_client_stops_reading(tmp_path):
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-m", "spanproof", "mcp", tmp_path], **pipes) as process:
        process.stdout.close()
        process.stdin.write(b'{"jsonrpc": "2.0", "id": 1, "method": "ping"}\n' * 200)
        process.stdin.close()
        assert (process.stderr.read(), process.wait()) == (b"", 0)
