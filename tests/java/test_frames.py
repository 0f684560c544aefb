"""The loops and callers that the extension finds in plain Java, and the lint of its own source."""

import shutil
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from tests.java.runs import Run
from tests.java.shops import Shop, fetch_artifact, run_tool
from tests.support.paths import ROOT

from spanproof.serve.dev.java import compiling
from spanproof.serve.dev.java.fetching import find_agent

pytestmark = pytest.mark.extended

PROGRAM = Path(__file__).with_name("Frames.java")
FORMATTER = "com.google.googlejavaformat:google-java-format:1.28.0:jar:all-deps"


class Answering(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_words):
        pass


@pytest.fixture(scope="module")
def calls(full_cache, tmp_path_factory):
    """The spans of the program's calls, by their path."""
    shop = Shop(folder := tmp_path_factory.mktemp("frames"), 3)
    shutil.copy(PROGRAM, shop.folder)
    run_tool(shop.folder, "javac", "-d", folder, PROGRAM.name)
    with ThreadingHTTPServer(("127.0.0.1", 0), Answering) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/"
        run = Run(shop, folder, full_cache).complete("--", "java", "-cp", folder, "Frames", url)
        server.shutdown()
    return {span["url.full"].rpartition("/")[2]: span for span in run.spans}


def find_line(marker):
    lines = PROGRAM.read_text("utf-8").splitlines()
    return next((str(n) for n, line in enumerate(lines, 1) if line.endswith(f"// {marker}")), "")


def test_each_kind_of_loop_is_found_and_nothing_else_is_one(calls):
    loops = {path: s.get("spanproof.loop.line", "").rpartition(":")[2] for path, s in calls.items()}
    assert loops == {path: find_line(f"loop: {path}") for path in calls}
    assert (len(loops), sum(map(bool, loops.values()))) == (11, 6)


def test_a_bridge_method_is_no_caller(calls):
    _accept, main = calls["bridge"]["spanproof.code.callers"].splitlines()
    assert main.endswith(f"Frames.java:{find_line('caller: bridge')} Frames.main")


def test_lint_of_the_format(tmp_path):
    """`run_tool` asserts the status, which is 1 if the formatter would change a file."""
    fetch_artifact(FORMATTER, tmp_path)
    (formatter,) = tmp_path.glob("*.jar")
    files = (ROOT / "src/spanproof/probe/java").rglob("*.java")
    run_tool(tmp_path, "java", "-jar", formatter, "--dry-run", "--set-exit-if-changed", *files)


def test_lint_by_the_compiler(full_cache, tmp_path, monkeypatch):
    run = subprocess.run

    def run_strictly(words, **options):
        # The agent's classes name annotations that it lacks, and later JDKs deprecate Java 8.
        strict = "-Xlint:all,-classfile,-options", "-Werror"
        return run([*(word for word in words if word != "-nowarn"), *strict], **options)

    monkeypatch.setattr(subprocess, "run", run_strictly)
    assert compiling.build_extension(tmp_path, find_agent(full_cache / "spanproof/java")).is_file()
