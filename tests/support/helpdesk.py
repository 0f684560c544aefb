"""The applications of tests/serve/helpdesk under `dev`, in a pseudo-terminal."""

import json
import os
import pty
import re
import select
import shlex
import shutil
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection

from tests.support.dev_runs import DEV, get
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment


class Session:
    """`screen` is all that was printed. Under a shell, each `visit` is a process of its own."""

    patience_s = PATIENCE_S

    def __init__(self, folder, process, terminal):
        self.folder, self.process, self._terminal = folder, process, terminal
        self.screen, self._n_read = b"", 0
        self.script = "manage.py"
        self.port = int(self.read_until(r"127\.0\.0\.1:(\d+)/")[1])

    @property
    def text(self):
        return re.sub(r"\x1b\[[\d;]*m|\r", "", self.screen.decode(errors="ignore"))

    def _read(self, seconds=None):
        if not select.select([self._terminal], [], [], seconds or self.patience_s)[0]:
            return False
        self.screen += os.read(self._terminal, 1 << 16)
        return True

    def read_until(self, pattern, when_silent=None):
        """Return the next match."""
        while not (found := re.compile(pattern, re.MULTILINE).search(self.text, self._n_read)):
            if when_silent and not self._read(10):
                when_silent, _ = None, when_silent()
            elif not when_silent:
                assert self._read(), self.text
        self._n_read = found.end()
        return found

    def read_line(self, url):
        """That of the next request, without its name and its time."""
        line = self.read_until(rf"^GET {re.escape(url)} (.*?)[\d.]+ m?s\b(.*)\n")
        return " ".join(f"{line[1]} {line[2]}".split())

    def send(self, *urls):
        self.process.stdin.write(f"{shlex.join([sys.executable, self.script, *urls])}\n".encode())
        self.process.stdin.flush()

    def visit(self, url):
        self.send(url)
        return self.read_line(url)

    def edit(self, name, old, new):
        source = (self.folder / name).read_text()
        assert old in source
        (self.folder / name).write_text(source.replace(old, new, 1))

    def keep_tickets(self, n):
        with closing(sqlite3.connect(self.folder / "tickets.sqlite")) as database, database:
            database.execute("DELETE FROM ticket WHERE id > ?", [n])

    def list_cards(self):
        return json.loads(get(self.process, self.port, "/api/view/findings"))["cards"]

    def set_state(self, card, state):
        with closing(HTTPConnection("127.0.0.1", self.port)) as page:
            path = f"/api/findings/{card['id']}/state?state={state}"
            page.request("POST", path, headers={"Content-Type": "application/json"})
            assert page.getresponse().status == 200

    def finish(self):
        """Return what it prints from now on."""
        if self.process.args[-1] == "sh":
            self.process.stdin.close()
        else:
            os.killpg(self.process.pid, signal.SIGINT)
        with suppress(OSError):  # the terminal has no other user
            while self._read():
                pass
        self.process.wait(self.patience_s)
        return self.text[self._n_read :]


@contextmanager
def running_helpdesk(parent, *options, command=("sh",), columns=200):
    if not (folder := parent / "helpdesk").exists():
        shutil.copytree(ROOT / "tests/serve/helpdesk", folder)
    variables = {"COLUMNS": str(columns), "TERM": "xterm", "NO_COLOR": ""}
    variables |= {"XDG_STATE_HOME": str(parent / "state"), "PYTHONDONTWRITEBYTECODE": "1"}
    with running_in_terminal(folder, [*options, "--", *command], variables) as session:
        yield session


@contextmanager
def running_in_terminal(folder, words, variables, kind=Session):
    """`words` are those after `spanproof dev`."""
    outer, inner = pty.openpty()
    with subprocess.Popen(
        [*DEV, *words],
        cwd=folder,
        env=clean_environment() | variables,
        stdin=subprocess.PIPE,
        stdout=inner,
        stderr=inner,
        start_new_session=True,
    ) as process:
        os.close(inner)
        try:
            yield kind(folder, process, outer)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            os.close(outer)
