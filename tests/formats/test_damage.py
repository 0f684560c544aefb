"""A log that fails never passes after damage to a line or a key, unless the report names it.

A count of skipped lines is not enough: a log with other output has that anyway. It is only where
so little is left of a line that it could be anybody's.
"""

from __future__ import annotations

import math
import random
import re
from collections.abc import Iterator

import pytest
from tests.support.printed_spans import (
    AT_NS,
    CHILD,
    ROOT,
    TRACE,
    go,
    in_full,
    lines,
    python,
    read,
    resource_spans,
)
from tests.support.properties import count_examples

import spanproof
from spanproof.errors import TraceError
from spanproof.findings.skipped import describe_skipped

pytestmark = pytest.mark.extended

OTHER = ("03" * 8, "", "idle", 2, 0, 0, 1)
FAULTS = {
    "cycle": [(ROOT, CHILD, "GET /", 2, 0, 2, 5), (CHILD, ROOT, "query", 3, 0, 2, 5), OTHER],
    "early": [OTHER, (ROOT, "", "GET /", 2, 0, 4, 9), (CHILD, ROOT, "query", 3, 0, 1, 3)],
}


def javascript(row):
    span_id, parent, name, kind, _code, start, end = row
    context = f"{{ traceId: '{TRACE}', spanId: '{parent}' }}" if parent else "undefined"
    return (
        f"{{\n  resource: {{ attributes: {{ 'service.name': 'shop' }} }},\n  traceId: '{TRACE}',\n"
        f"  parentSpanContext: {context},\n  name: '{name}',\n  id: '{span_id}',\n"
        f"  kind: {kind - 1},\n  timestamp: {AT_NS // 1000 + start * 1000},\n"
        f"  duration: {(end - start) * 1000},\n  attributes: {{}},\n  status: {{ code: 0 }},\n"
        "  events: [],\n  links: []\n}\n"
    )


def dotnet(row):
    span_id, parent, name, kind, _code, start, end = row
    return (
        f"Activity.TraceId:            {TRACE}\nActivity.SpanId:             {span_id}\n"
        + f"Activity.ParentSpanId:       {parent}\n" * bool(parent)
        + f"Activity.DisplayName:        {name}\n"
        f"Activity.Kind:               {'Server' if kind == 2 else 'Client'}\n"
        f"Activity.StartTime:          2026-01-01T00:00:00.00{start}0000Z\n"
        f"Activity.Duration:           00:00:00.00{end - start}0000\n"
        "Resource associated with Activity:\n    service.name: shop\n\n"
    )


def debug(rows):
    text = (
        "2026-01-01T00:00:01.000Z\tinfo\tResourceSpans #0\nResource SchemaURL: \n"
        "Resource attributes:\n     -> service.name: Str(shop)\nScopeSpans #0\n"
    )
    for n, (span_id, parent, name, kind, _code, start, end) in enumerate(rows):
        fields = {
            "Trace ID": TRACE,
            "Parent ID": parent,
            "ID": span_id,
            "Name": name,
            "Kind": "Server" if kind == 2 else "Client",
            "Start time": f"2026-01-01 00:00:00.00{start} +0000 UTC",
            "End time": f"2026-01-01 00:00:00.00{end} +0000 UTC",
            "Status code": "Unset",
            "Status message": "",
        }
        text += f"Span #{n}\n" + "".join(f"    {k:15}: {v}\n" for k, v in fields.items())
    return text + '\t{"otelcol.signal": "traces"}\n'


def zipkin(row):
    span_id, parent, name, kind, _code, start, end = row
    return {
        "traceId": TRACE,
        "id": span_id,
        "parentId": parent or None,
        "name": name,
        "kind": "SERVER" if kind == 2 else "CLIENT",
        "timestamp": AT_NS // 1000 + start * 1000,
        "duration": (end - start) * 1000,
        "localEndpoint": {"serviceName": "shop"},
    }


def jaeger(row):
    span_id, parent, name, _kind, _code, start, end = row
    return {
        "traceID": TRACE,
        "spanID": span_id,
        "operationName": name,
        "references": [{"refType": "CHILD_OF", "traceID": TRACE, "spanID": parent}] * bool(parent),
        "startTime": AT_NS // 1000 + start * 1000,
        "duration": (end - start) * 1000,
        "process": {"serviceName": "shop"},
    }


def otlp(rows):
    return lines({"resourceSpans": [resource_spans(row)]} for row in rows)


def behind(shape, text):
    return "".join(shape.format(line) + "\n" for line in text.splitlines())


def in_records(text):
    return lines({"log": line + "\n", "stream": "stdout"} for line in text.splitlines())


LOGS = {
    "debug": debug,
    "debug, compose": lambda rows: behind("col-1  | {}", debug(rows)),
    "python": lambda rows: lines(map(python, rows), 4),
    "python, docker": lambda rows: in_records(lines(map(python, rows))),
    "go": lambda rows: lines(map(go, rows)),
    "javascript": lambda rows: "".join(map(javascript, rows)),
    "dotnet": lambda rows: "".join(map(dotnet, rows)),
    "java": lambda rows: behind("[main] INFO exporter - {}", lines(map(resource_spans, rows))),
    "otlp lines": otlp,
    "otlp, kubectl": lambda rows: behind("2026-01-01T00:00:01.5Z {}", otlp(rows)),
    "jaeger v3": lambda rows: behind('{{"result": {}}}', otlp(rows)),
    "jaeger lines": lambda rows: lines(map(jaeger, rows)),
    "hits": lambda rows: lines({"_source": jaeger(row)} for row in rows),
    "zipkin lines": lambda rows: lines(map(zipkin, rows)),
}
N_PLACES = 4  # in each line
N_CASES = 40  # for each log
KEY = re.compile(r'[A-Za-z_]{2,}(?=\\?"? *:| ID| time| #)')
# A root's line, and an empty one: no reader can tell that something was cut off here.
AS_PRINTED = re.compile(r"Parent ID +: *$|^(\S+Z)? *$")


def damaged(line: str, rng: random.Random) -> Iterator[str]:
    for at in rng.sample(range(1, len(line)), min(max(len(line) - 1, 0), N_PLACES)):
        if not AS_PRINTED.search(line[:at]):
            yield line[:at]
        yield line[at:]
        yield line[:at] + "~%~" + line[at + 3 :]
    for key in KEY.finditer(line):
        at = rng.randrange(*key.span())
        yield line[:at] + line[at + 1 :]
        yield line[: key.start()] + "other" + line[key.end() :]


def names_damage(reading) -> bool:
    notes = {note: n for note, n in reading.notes.items() if note != "other_lines"}
    return bool(reading.left_out) or any(describe_skipped(notes))


def passes_in_silence(text: str, whole: dict, n_skipped: float) -> bool:
    try:
        reading = read(text, keep_going=True)
    except TraceError:
        return False
    if names_damage(reading) or in_full(reading.table) == whole:
        return False
    if reading.notes["other_lines"] > n_skipped:
        return False
    report = spanproof.check(reading.table, only="structure,causality,skew")
    return report.verdict is spanproof.Verdict.HOLDS and not report.counts


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("name", LOGS)
def test_damage_never_turns_failed_into_a_silent_pass(name, fault):
    text, rng = LOGS[name](FAULTS[fault]), random.Random(f"{name} {fault}")
    assert spanproof.check(text.encode()).verdict is spanproof.Verdict.VIOLATED
    reading, every = read(text), text.split("\n")
    assert not names_damage(reading)
    whole = in_full(reading.table)
    cases = [(n, broken) for n, line in enumerate(every) for broken in damaged(line, rng)]
    for n, broken in rng.sample(cases, min(len(cases), count_examples(N_CASES))):
        is_a_scrap = every[n].count('":') > 8 and broken.count('":') < 3
        n_skipped = reading.notes["other_lines"] if is_a_scrap else math.inf
        text = "\n".join([*every[:n], broken, *every[n + 1 :]])
        assert not passes_in_silence(text, whole, n_skipped), (n, broken)
