"""Runs programs under the probes of `spanproof dev`, and reads the folder that they write to."""

import json
import os
import re
import subprocess
import sys
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import msgspec
import pytest
from tests.support.paths import ROOT
from tests.support.pythons import SECONDS_MAX

from spanproof.serve.dev.environment import add_probe
from spanproof.serve.dev.requests import RunningRequests

INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
PROGRAMS = ROOT / "tests/probe/programs"
WATCHED = {"PYTHONPATH": str(PROGRAMS / "watching")}


def find_python(release, kind=pytest.mark.extended):
    """The case for the Python whose libraries are the "oldest" or "newest" that are supported."""
    python = os.environ.get(name := f"SPANPROOF_{release.upper()}_LIBRARIES")
    skip = pytest.mark.skipif(not python, reason=f"set {name} to a Python, as .ci/run does")
    return pytest.param(python, id=release, marks=[kind, skip])


def list_pythons(*releases):
    return [pytest.param(sys.executable, id="locked"), *map(find_python, releases)]


def flatten(attributes):
    return {item["key"]: next(iter(item["value"].values())) for item in attributes}


def get_place(span):
    return span.get("code.file.path"), int(span.get("code.line.number", 0))


@dataclass
class Spool:
    folder: Path

    def read_lines(self):
        files = sorted(self.folder.glob("*.jsonl"))
        lines = (line for file in files for line in file.read_bytes().splitlines())
        return [json.loads(line) for line in lines if line]

    def read_notices(self):
        return [
            line
            for line in self.read_lines()
            if not {"resourceSpans", "resourceLogs", "rows", "model"} & {*line}
        ]

    def read_unseen(self):
        return [line["unseen"] for line in self.read_notices() if "unseen" in line]

    def read_logs(self):
        """With their attributes, `logger` and `text` as further keys."""
        return [
            record
            | flatten(record["attributes"])
            | {"logger": scope["scope"]["name"], "text": record["body"]["stringValue"]}
            for line in self.read_lines()
            for resource in line.get("resourceLogs", ())
            for scope in resource["scopeLogs"]
            for record in scope["logRecords"]
        ]

    def read_spans(self, kind=None):
        """As `dev` would store them, by start, with their attributes as further keys."""
        requests, parts, jobs = RunningRequests(lambda _sentence: None), [], {}
        for line in self.read_lines():
            own = [msgspec.Raw(msgspec.json.encode(part)) for part in line.get("resourceSpans", ())]
            if "rows" in line:
                requests.add_row_counts(line["request"], line["rows"])
            elif "request" in line:
                parts += requests.add("", line["request"], line["span"], line["state"], *own)
            elif "open" in line:
                [jobs[line["open"]]] = own
            else:
                parts += own
        spans = [
            span | flatten(span["attributes"])
            for part in (*jobs.values(), *parts, *requests.close("", 0))
            for scope in json.loads(bytes(part))["scopeSpans"]
            for span in scope["spans"]
            if kind in (None, span["kind"])
        ]
        return sorted(spans, key=lambda span: int(span["startTimeUnixNano"]))

    def read_calls(self, route):
        (request,) = [span for span in self.read_spans(SERVER) if span["name"] == f"GET {route}"]
        return [span for span in self.read_spans(CLIENT) if span["traceId"] == request["traceId"]]


class PythonSpool(Spool):
    def run(self, *words, python=sys.executable, is_probed=True, seconds=SECONDS_MAX, **variables):
        """The exit status, standard output and standard error of `python WORDS`."""
        environment = {**os.environ, "PYTHONDONTWRITEBYTECODE": "", "no_proxy": "*", **variables}
        done = subprocess.run(
            [python, *words],
            cwd=self.folder.parent,
            env=add_probe(environment, [python], self.folder, [9]) if is_probed else environment,
            capture_output=True,
            text=True,
            check=False,
            timeout=seconds,
        )
        return done.returncode, done.stdout, done.stderr

    def follow(self, program, *arguments, also=(), **options):
        """Run a program. Its calls must be those that the `# calls:` of its lines and `also` list.

        Its traces must be whole, and no value that contains "secret" may be recorded. The probe
        must call no code of the program or its libraries.
        """
        status, _out, errors = self.run(PROGRAMS / program, *arguments, **WATCHED, **options)
        assert status == 0, errors
        assert not re.findall("the probe called .*", errors), errors
        assert not (unseen := self.read_unseen()), unseen
        spans = self.read_spans()
        calls = (span for span in spans if span["kind"] in (CLIENT, PRODUCER))
        made = [(get_place(span), describe_call(span)) for span in calls]
        made, marked = (
            Counter(map(_forget_end, own)) for own in (made, read_marks(program, *also))
        )
        assert made == marked, f"not marked: {made - marked}; not made: {marked - made}"
        ids = [(span["traceId"], span["spanId"]) for span in spans]
        assert len(set(ids)) == len(ids)
        assert {(s["traceId"], s["parentSpanId"]) for s in spans if s["parentSpanId"]} <= set(ids)
        assert "secret" not in json.dumps([spans, self.read_logs()])
        return spans


def describe_call(span):
    words = [span["name"], span.get("spanproof.orm.relation"), span.get("spanproof.orm.fix")]
    words += ["batch"] * ("db.operation.batch.size" in span) + ["failed"] * ("status" in span)
    return " ".join(filter(None, words))


def _forget_end(call):
    """Which line ends a `with` block depends on the version of Python."""
    (path, _line), description = call
    return ((path, 0), description) if description in ("COMMIT", "ROLLBACK") else call


def read_marks(*files):
    for file in files:
        for number, line in enumerate((PROGRAMS / file).read_text("utf-8").splitlines(), 1):
            mark = re.search(r"(?:#|//) calls: (.*?)( #})?$", line)
            for n, call in re.findall(r"(?:(\d+) × )?([^; ][^;]*)", mark[1] if mark else ""):
                yield from [((str(PROGRAMS / file), number), call)] * int(n or 1)


def list_requests(spans):
    """The name, the status and the exception of each request."""
    return [
        (span["name"], int(span.get("http.response.status_code", 0)), span.get("error.type"))
        for span in spans
        if span["kind"] == SERVER
    ]
