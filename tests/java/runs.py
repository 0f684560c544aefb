"""Runs a copy of the shop under `spanproof dev`, and reads what that has left."""

import json
import os
import re
import signal
import subprocess
import time
from contextlib import contextmanager, suppress
from functools import cached_property

from tests.java.shops import OUTPUTS, QUICK, choose_java
from tests.languages.recording import PATIENCE_S, convert_data, read_otlp, send
from tests.support.dev_runs import DEV
from tests.support.helpdesk import Session, running_in_terminal
from tests.support.server import clean_environment

SERVER = 2
CLASSES = {
    "shop": " example.",
    "agent": " io.opentelemetry.javaagent.OpenTelemetryAgent ",
    "extension": " spanproof.extension.",
    "maven": " org.apache.maven.cli.MavenCli ",
    "gradle": " org.gradle.launcher.",
}
"""What a JVM has loaded if it runs each of these."""


class Terminal(Session):
    patience_s = PATIENCE_S
    shop_port = None

    def read_until(self, pattern, when_silent=None):
        try:
            return super().read_until(pattern, when_silent)
        except OSError:
            raise AssertionError(f"`dev` has ended without {pattern}:\n{self.text}") from None

    def wait_for_shop(self):
        self.shop_port = int(self.read_until(r"the shop is ready on port (\d+)\n")[1])

    def request(self, url):
        """Return the status and the body."""
        return send(self.shop_port, f"GET {url}", {})

    def visit(self, url):
        """Return the line that `dev` prints for a request."""
        self.request(url)
        return self.read_line(url)


class Run:
    """One run of `dev` in this shop. Its own files are in `folder`, which a later run may reuse.

    The user's JAVA_TOOL_OPTIONS make each JVM log its classes, which shows what it was given.
    """

    def __init__(self, shop, folder, cache, java=17, **variables):
        self.shop, self.folder, self.answers = shop, folder, {}
        self.text = self.status = self.changed = self.left_running = None
        (folder / "classes").mkdir(parents=True, exist_ok=True)
        self.variables = choose_java(java) | {
            "JAVA_TOOL_OPTIONS": f"{QUICK} -Xlog:class+load:file={folder}/classes/%p.log",
            "XDG_CACHE_HOME": str(cache),
            "XDG_STATE_HOME": str(folder / "state"),
            "COLUMNS": "300",
            "TERM": "xterm",
            **variables,
        }

    def _list_words(self, words):
        report = f"json={self.folder / 'report.json'}"
        options = ["--http", "127.0.0.1:0", "--data", self.folder / "data", "--also", report]
        return [*map(str, [*options, *words])]

    @contextmanager
    def _watching(self, words):
        # A build writes its own output. Under `java`, not even that may change.
        ignored = () if "java" in words else OUTPUTS
        before = self.shop.read_files(ignored)
        yield
        after = self.shop.read_files(ignored)
        self.changed = sorted({path for path, _content in before.items() ^ after.items()})
        self.left_running = self._wait_for_processes()

    def _wait_for_processes(self):
        """The JVM that Gradle forks for one build ends a moment after its client."""
        deadline = time.monotonic() + 60
        while (processes := self.shop.list_processes()) and time.monotonic() < deadline:
            time.sleep(0.2)
        return processes

    @contextmanager
    def serving(self, *words):
        """Yield its terminal once the shop listens, and then press Ctrl-C."""
        arguments = self.shop.folder, self._list_words(words), self.variables, Terminal
        with self._watching(words), running_in_terminal(*arguments) as terminal:
            terminal.wait_for_shop()
            yield terminal
            terminal.finish()
            self.text, self.status = terminal.text, terminal.process.returncode
            (self.folder / "log").write_text(self.text, "utf-8")

    def visit(self, urls, *words):
        with self.serving(*words) as terminal:
            self.answers = {url: terminal.request(url) for url in urls}
            terminal.read_line(urls[-1])
        return self

    def complete(self, *words):
        """Run a command that ends by itself, without a terminal, as CI does."""
        with (
            self._watching(words),
            (self.folder / "log").open("w") as log,
            subprocess.Popen(
                [*DEV, *self._list_words(words)],
                cwd=self.shop.folder,
                env=clean_environment() | self.variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            ) as process,
        ):
            try:
                self.status = process.wait(PATIENCE_S)
            except BaseException:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                raise
        self.text = (self.folder / "log").read_text("utf-8")
        return self

    @cached_property
    def findings(self):
        return json.loads((self.folder / "report.json").read_text("utf-8"))["findings"]

    @cached_property
    def spans(self):
        """Each is a dictionary of its fields, and its own and its resource's attributes."""
        convert_data(self.folder)
        spans = [
            _read_attributes(resource) | _read_attributes(span) | span
            for resource, _scope, span in read_otlp(self.folder / "all.jsonl")
        ]
        return sorted(spans, key=lambda span: int(span["startTimeUnixNano"]))

    def read_trace(self, url):
        (request,) = (s for s in self.spans if s["kind"] == SERVER and s["url.path"] == url)
        return [span for span in self.spans if span["traceId"] == request["traceId"]]

    def find_line(self, url):
        """Return what `dev` has printed for this request, without the padding."""
        (line,) = re.findall(rf"(?m)^GET {re.escape(url)} (.*)", self.text)
        return " ".join(line.split())

    def find_paragraph(self, url):
        """Return what the final report says of this route's finding."""
        pattern = rf"(?m)^\S.* GET {re.escape(url)}[: ].*\n(?: .*\n)+"
        return re.findall(pattern, self.text)[-1]

    def list_jvms(self):
        """Return the keys of `CLASSES` for each JVM that has any, in order and without repeats."""
        logs = (path.read_text("utf-8", "replace") for path in (self.folder / "classes").iterdir())
        kinds = {" ".join(key for key, name in CLASSES.items() if name in log) for log in logs}
        return sorted(kinds - {""})


def _read_attributes(owner):
    pairs = owner.get("attributes", ())
    return {pair["key"]: next(iter(pair["value"].values()), None) for pair in pairs}


def read_statement(span):
    return span.get("db.query.text") or span.get("db.statement")


def read_place(span):
    """Return its file and its line."""
    return span.get("code.file.path"), int(span.get("code.line.number", 0))
