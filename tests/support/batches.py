"""Takes recorded traces as tests, and compares what a batch and single checks say of them.

python -m tests.support.batches N_TESTS PATH...    # every recording below the paths
"""

from __future__ import annotations

import sys
import tempfile
import zlib
from collections import Counter
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from opentelemetry.trace import Link, SpanContext, SpanKind, Status, StatusCode

from spanproof.errors import SpanproofError
from spanproof.findings import Verdict
from spanproof.recording import Recording
from spanproof.recording.spans import Span
from spanproof.report.known import baseline_of
from spanproof.report.model import Report
from spanproof.table import Table
from spanproof.testing.batches.screen import screen
from spanproof.testing.checking import Pending, make_outcome
from spanproof.testing.policy import Policies, Policy
from spanproof.testing.spans import CapturedSpan, Event, Resource, Scope
from spanproof.vocabulary.thresholds import Thresholds

Tests = list[list[CapturedSpan]]
_SPANS_MAX = 500  # of a trace
_RESOURCE = Resource({"service.name": "tests"})


class _Options(SimpleNamespace):
    def __getattr__(self, _name: str) -> None:
        return None


def make_policy(root: Path, fail_on: str | None = None, baseline: str | None = None) -> Policy:
    option = _Options(spanproof_fail_on=fail_on, spanproof_baseline=baseline, spanproof_check=[])
    config: Any = SimpleNamespace(
        rootpath=root, option=option, invocation_params=SimpleNamespace(dir=root)
    )
    return Policies(config).choose()


def read_traces(source: Path | Table, n_max: int) -> Tests:
    """Return consecutive traces from the middle of a recording, where its faults have begun."""
    recording = Recording(source, config=False)
    traces = [trace for trace in recording.iter_traces() if len(trace) <= _SPANS_MAX]
    first = max(len(traces) - n_max, 0) // 2
    return [[_capture(recording, span) for span in trace] for trace in traces[first:][:n_max]]


def _capture(recording: Recording, span: Span) -> CapturedSpan:
    """A missing parent is left out, since the plugin would make up for it."""
    message = recording.spans.spans.column("status_message")[span.row].as_py()
    return CapturedSpan(
        name=span.name,
        context=_make_context(span),
        parent=span.parent and _make_context(span.parent),
        kind=SpanKind.__members__.get(span.kind.upper(), SpanKind.INTERNAL),
        start_time=span.start_ns or 0,
        end_time=span.end_ns,
        status=Status(StatusCode[span.status.upper()], message if span.status == "error" else None),
        attributes=span.attributes,
        events=[Event(event.time_ns, event.name, event.attributes) for event in span.events],
        links=_read_links(recording, span.row),
        resource=Resource(span.resource),
        instrumentation_scope=Scope(recording.call_attributes.library.at(span.row)),
    )


def _read_links(recording: Recording, row: int) -> list[Link]:
    table = recording.spans
    own = (table.numbers("links", "parent_id") == row).nonzero()[0].tolist()
    ids = (
        [
            int.from_bytes(table.links.column(key)[at].as_py() or b"")
            for key in ("trace_id", "span_id")
        ]
        for at in own
    )
    return [Link(SpanContext(trace, span, False)) for trace, span in ids]


def _make_context(span: Span) -> SpanContext:
    return SpanContext(_read_id(span.trace_id, 128), _read_id(span.span_id, 64), False)


def _read_id(text: str, n_bits: int) -> int:
    """Some recordings have ids that no SDK would make."""
    try:
        return int(text, 16) % (1 << n_bits)
    except ValueError:
        return zlib.crc32(text.encode())


def join_traces(traces: Tests, n_each: int) -> Tests:
    """Return tests of several traces in one process, which a batch admits more often."""
    return [
        [replace(span, resource=_RESOURCE) for trace in traces[at : at + n_each] for span in trace]
        for at in range(0, len(traces), n_each)
    ]


def compare(tests: Tests, root: Path, limits: Thresholds | None = None) -> Counter[str]:
    """Assert that a batch's outcomes are those of single checks, and count them.

    The other tests are checked alone anyway. The baseline knows the first third of the tests.
    """
    counts, known = Counter(tests=len(tests)), []
    silent: dict[int, Report] = {}  # without findings, a report is the same under every policy
    for fail_on, baseline in ((None, None), ("bug", None), ("note", None), ("note", "known.json")):
        (root / "known.json").write_text(baseline_of(known)[0])
        policy = make_policy(root, fail_on, baseline)
        if limits:
            policy = policy._replace(plan=replace(policy.plan, thresholds=limits))
        for n, screened in screen(policy, tests, can_fail=False).items():
            pending = Pending(policy, tests[n], (), 0, 0)
            alone = silent[n] if n in silent else policy.check(tests[n])
            if not alone.findings and not baseline:
                silent[n] = alone
            ours, theirs = (make_outcome(pending, report) for report in (screened, alone))
            ours["findings"].sort()
            theirs["findings"].sort()
            assert ours == theirs, f"test {n}, {fail_on}: {ours} != {theirs}"
            counts[f"failed under {baseline or fail_on}"] += alone.verdict is not Verdict.HOLDS
            if fail_on is None:
                counts.update(["screened", *{finding.code for finding in alone.findings}])
                known += alone.findings * (3 * n < len(tests))
        if counts["screened"] == len(silent):
            break
    return counts


def main(n_tests: int, paths: list[Path]) -> int:
    totals = {"as recorded": Counter[str](), "joined": Counter[str]()}
    files = sorted(file for path in paths for file in (path, *path.rglob("*")) if file.is_file())
    for file in files:
        try:
            traces = read_traces(file, 3 * n_tests)
        except SpanproofError:
            continue
        forms = {"as recorded": traces[:n_tests], "joined": join_traces(traces, 6)}
        for form, tests in forms.items() if traces else ():
            totals[form]["recordings"] += 1
            try:
                with tempfile.TemporaryDirectory() as root:
                    totals[form] += compare(tests, Path(root))
            except AssertionError as error:
                totals[form]["differences"] += 1
                sys.stdout.write(f"{file}, {form}: {error}\n")
    sys.stdout.write(f"{totals}\n")
    return any(counts["differences"] for counts in totals.values())


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), [*map(Path, sys.argv[2:])]))
