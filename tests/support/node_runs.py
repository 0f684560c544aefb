"""Runs the programs of tests/probe/node under the probe, with the oldest or newest libraries."""

import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
from collections import Counter
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from tests.support import spools
from tests.support.paths import ROOT
from tests.support.spools import CLIENT, get_place

from spanproof.serve.dev import node

APPS = ROOT / "tests/probe/node"
RELEASES = {"oldest": APPS / "oldest", "newest": APPS}
PATIENCE = 120
STARTED = {"started": "Node"}
# No usage reports and no checks for updates. Prisma would download an engine that it does not use.
OFFLINE = {
    **dict.fromkeys(("NEXT_TELEMETRY_DISABLED", "CHECKPOINT_DISABLE", "DO_NOT_TRACK"), "1"),
    **dict.fromkeys(("PRISMA_SCHEMA_ENGINE_BINARY", "PRISMA_QUERY_ENGINE_LIBRARY"), "/bin/true"),
    "npm_config_update_notifier": "false",
    "NODE_OPTIONS": "",
}

needs_node = pytest.mark.skipif(
    not (shutil.which("node") and (APPS / "node_modules").is_dir()),
    reason="needs Node and `npm install --prefix tests/probe/node`",
)


@dataclass
class NodeSpool(spools.Spool):
    project: Path = APPS
    variables: dict = field(default_factory=dict)
    is_oldest: bool = False

    def make_environment(self, packages=None, *, is_probed=True, **variables):
        """With `packages`, the probe finds the official instrumentations there."""
        own = {"SPANPROOF_SPOOL": str(self.folder), **self.variables, **variables}
        environment = {**os.environ, **OFFLINE, **own}
        return node.add_probe(environment, packages) if is_probed else environment

    def run(self, *words, program="node", cwd=".", **options):
        """The exit status, standard output and standard error of `node WORDS`."""
        done = subprocess.run(
            [program, *words],
            cwd=self.project / cwd,
            env=self.make_environment(**options),
            capture_output=True,
            text=True,
            check=False,
            timeout=PATIENCE,
        )
        return done.returncode, done.stdout, done.stderr

    def compare(self, *words, **options):
        """The output of a program, which must be the same as without the probe."""
        plain, probed = (self.run(*words, is_probed=one, **options) for one in (False, True))
        assert plain[0] == 0, plain[2]
        assert re.sub(r"node:\d+", "", probed[2]) == re.sub(r"node:\d+", "", plain[2])
        assert probed[:2] == plain[:2]
        return probed[1]

    @contextmanager
    def serve(self, *command, **options):
        """A server and its port. It is killed afterwards, with all that it started."""
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        environment = self.make_environment(**options)
        with subprocess.Popen(
            command, cwd=self.project, env=environment, process_group=0, **pipes
        ) as child:
            try:
                yield child, int(child.stdout.readline() or pytest.fail(child.stderr.read()))
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(child.pid, signal.SIGKILL)

    def require_node_22(self):
        if int(self.run("--version")[1][1:].partition(".")[0]) < 22:
            pytest.skip("set SPANPROOF_NEWEST_NODE to the folder of a later Node, as .ci/run does")

    def find_mark(self, name, mark):
        lines = (self.project / name).read_text("utf-8").splitlines()
        (number,) = [n for n, line in enumerate(lines, 1) if line.endswith(f" // {mark}")]
        return str(self.project / name), number

    def check_calls(self, name, calls=None):
        """The calls must be those that the `// calls:` in this file list, without values."""
        assert self.read_unseen() == []
        calls = self.read_spans(CLIENT) if calls is None else calls
        made = Counter(
            (get_place(s), s["name"] + " failed" * bool(s["status"]["code"])) for s in calls
        )
        marked = Counter(spools.read_marks(self.project / name))
        assert made == marked, f"not marked: {made - marked}; not made: {marked - made}"
        assert "secret" not in json.dumps(self.read_lines())
        return calls


@contextmanager
def copy_programs(release):
    """A copy of the programs, and its variables. Turbopack needs it below the packages."""
    packages = RELEASES[release]
    folders = [packages / "node_modules/.bin", APPS / "node_modules/.bin", os.environ["PATH"]]
    if release == "newest" and (newest := os.environ.get("SPANPROOF_NEWEST_NODE")):
        folders.insert(0, newest)
    with tempfile.TemporaryDirectory(prefix=".run-", dir=packages) as folder:
        ignore = shutil.ignore_patterns("node_modules", "oldest", ".*", "package.json")
        shutil.copytree(APPS, folder, ignore=ignore, dirs_exist_ok=True)
        Path(folder, "package.json").write_text("{}")
        yield Path(folder), {"PATH": os.pathsep.join(map(str, folders)), "PACKAGES_ROOT": str(APPS)}


class _Versions(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"latest": "15.0.0", "canary": "15.0.0"}')

    def log_message(self, *_words):
        pass


@contextmanager
def serve_registry():
    """Its variables. Next.js asks npm's registry for its latest version, and has no switch."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Versions) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield {"npm_config_registry": f"http://127.0.0.1:{server.server_port}/"}
        finally:
            server.shutdown()


def send(port, path, body=None):
    """GET, or POST with JSON. The status and the body of the answer."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE)) as client:
        if body is None:
            client.request("GET", path)
        else:
            client.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        response = client.getresponse()
        return response.status, response.read()
