"""`spanproof dev` around real applications."""

import json
import re
import shutil
import socket
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest
from tests.platforms.running import IS_WINDOWS, PATIENCE_S, PROGRAMS, run, running
from tests.support.paths import ROOT

from spanproof.vocabulary.otlp import SpanKind

DEV = ("dev", "--http", "127.0.0.1:0")
LAZY, JOINED = "Book.objects.all()", 'Book.objects.all().select_related("author")'


def get(port, path):
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode()


def get_once_listening(dev, path):
    """Django names its port whenever it has started."""
    return get(int(dev.wait_for(r"Starting .*server at http://127\.0\.0\.1:(\d+)")[1]), path)


def save_with_crlf(path, text):
    """As an editor does, whole or not at all."""
    path.parent.mkdir(exist_ok=True)
    path.with_suffix(".new").write_text(text, "utf-8", newline="\r\n")
    path.with_suffix(".new").replace(path)


def test_an_n_plus_one_in_django_is_found_with_its_diff_and_fixed_by_that_edit(project):
    for name in ("books.py", "manage.py", "templates/books.html"):
        save_with_crlf(project / name, (ROOT / "examples/dev" / name).read_text("utf-8"))
    source = (project / "manage.py").read_text("utf-8")
    [line] = [line.strip() for line in source.splitlines() if LAZY in line]
    server = ("python", "manage.py", "runserver", "127.0.0.1:0")

    with running(*DEV, "--", *server) as dev:
        assert "Book 20 by Author 20" in get_once_listening(dev, "/books")
        dev.wait_for(r"pattern\.n_plus_one: .*GET /books: 21 queries")
        dev.wait_for(r"--> templates[/\\]books\.html:3: 20 queries for Book\.author")
        assert dev.wait_for(r"^ +- (.*)")[1] == line
        assert dev.wait_for(r"^ +\+ (.*)")[1] == line.replace(LAZY, JOINED)

        save_with_crlf(project / "manage.py", source.replace(LAZY, JOINED))
        assert "Book 20 by Author 20" in get_once_listening(dev, "/books")
        dev.wait_for("fixed.*21 → 1 query")

        dev.press_ctrl_c()
        dev.wait_for("^passed")
        assert dev.finish() == 0, dev.output
    assert "warning:" not in dev.output


def test_a_thousand_requests_from_six_threads_lose_no_span(project):
    shutil.copy(PROGRAMS / "threaded.py", project)
    with running(*DEV, "--data", "store", "--", "python", "threaded.py") as dev:
        port = int(dev.wait_for(r"listening on (\d+)")[1])
        with ThreadPoolExecutor(6) as clients:
            answers = [clients.submit(get, port, f"/items/{n}") for n in range(500)]
            dev.wait_for(r"pattern\.n_plus_one")  # so it is taking the files that they write to
            answers += [clients.submit(get, port, f"/items/{n}") for n in range(500, 1000)]
        assert [answer.result() for answer in answers] == ["done"] * 1000
        dev.press_ctrl_c()
        assert dev.finish() == 1, dev.output  # the N+1 fails the run

    assert run("convert", "--format", "otlp-jsonl", "store", "spans.jsonl")[0] == 0
    spans = [
        span
        for line in Path("spans.jsonl").read_bytes().splitlines()
        for resource in json.loads(line)["resourceSpans"]
        for scope in resource["scopeSpans"]
        for span in scope["spans"]
        if span["kind"] != SpanKind.INTERNAL  # such as a slow request's pause
    ]
    assert len({span["spanId"] for span in spans}) == len(spans)
    sizes = Counter(span["traceId"] for span in spans)
    assert Counter(sizes.values()) == {7: 1000}


@pytest.mark.usefixtures("project")
@pytest.mark.parametrize("is_killed", [False, True], ids=["the command ends", "dev is killed"])
def test_children_and_grandchildren_end_with_dev(is_killed):
    with ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(PATIENCE_S)
        family = ("python", PROGRAMS / "family.py", str(listener.getsockname()[1]), "3")
        dev = stack.enter_context(running(*DEV, "--", *family))
        generations = [stack.enter_context(listener.accept()[0]) for _ in range(3)]

        if is_killed:
            dev.process.kill()
        else:
            generations[0].sendall(b".")
        for connection in generations:  # which only the end of its process closes
            connection.settimeout(PATIENCE_S)
            with suppress(ConnectionResetError):
                assert connection.recv(1) == b""
        dev.finish()
    assert ("that the command had left running" in dev.output) != is_killed


@pytest.mark.usefixtures("project")
def test_a_race_is_proved_or_dev_says_once_why_not_and_goes_on():
    _, output = run(*DEV, "--races", "--", sys.executable, ROOT / "examples/races/pay.py")
    causes = re.findall("warning: races are not looked for: (.*)", output)
    if sys.platform == "linux" and not causes:
        assert "replay.guard_passed_twice" in output
        return
    [cause] = causes
    assert ("under emulation" if sys.platform == "linux" else "only Linux") in cause
    assert "POST /bookings/1/pay: paid" in output.partition(cause)[2]
    assert f"unknown: replay: races are not looked for: {cause}" in output


def test_a_script_on_the_path_is_a_command_and_gets_its_arguments(project, monkeypatch):
    """On Windows, `npm` is such a script: npm.cmd."""
    script = project / "my tools" / ("start-it.cmd" if IS_WINDOWS else "start-it")
    script.parent.mkdir()
    script.write_text("@python %*\n" if IS_WINDOWS else '#!/bin/sh\nexec python "$@"\n')
    script.chmod(0o755)
    monkeypatch.setenv("PATH", str(script.parent), prepend=";" if IS_WINDOWS else ":")
    Path("show.py").write_text("import sys; print(sys.argv[1:]); sys.exit(7)")

    status, output = run(*DEV, "--", "start-it", "show.py", "two words", "a&b")
    assert "['two words', 'a&b']" in output
    assert status == 7, output
