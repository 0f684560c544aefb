"""A recording of the shop with its truth, and what it takes to have named a fault."""

from __future__ import annotations

import gzip
import json
import os
import re
from functools import cached_property
from pathlib import Path

from tests.support.paths import ROOT

import spanproof

FOLDER = ROOT / "examples/shop"
RECORDED = Path(os.environ.get("SHOP_TEST_RECORDED", FOLDER / "recorded"))
OF_REQUESTS = {  # fault: (the finding's code, what its message says)
    "n-plus-one": ("pattern.n_plus_one", r"^60 queries .*GET /reviews .*SELECT stars FROM reviews"),
    "lost-context": ("propagation.lost", r"GET catalogue /products/.* in web · GET / "),
    "retry-storm": (
        "pattern.retry_storm",
        r"^12 attempts .*web · POST .*checkout · GET cart /cart/",
    ),
    "abandoned": ("pattern.abandoned_work", r"^web .*checkout · POST /order/.*work was done"),
    "small-pool": ("pattern.queue", r"catalogue · ask supplier .*2 at a time"),
}
NAMED = OF_REQUESTS | {
    "clock": ("skew.explained", r"clock of cart \(cart-1\) .* behind"),
    "time-zone": ("skew.explained", r"clock of checkout \(checkout-1\) .* ahead.*time zone"),
    "clock-set": ("skew.impossible", r"step of the clock of web \(web-1\)"),
    "crash": ("status.origin", r"cart.*refused"),
    "lost": ("consistency.linearizable", r"^orders .*enq\(ben-1\)"),
    "doubled": ("consistency.linearizable", r"^orders .*deq\(\) = ben-2.*deq\(\) = ben-2"),
    "reordered": ("consistency.linearizable", r"^orders .*enq\(ada-1\)"),
    "overflow": ("status.origin", r"queue.*(full|503)"),
    "deadlock": ("deadlock.actual", r"order ada-4\S* waits for lock lamp .* order ben-4"),
    "race": ("race.schedulable", r"^revenue.*checkout\.py"),
    "stale": ("consistency.linearizable", r"^stock .*explains read"),
    "replicas": ("skew.shared_name", r"catalogue.*(replicas|machines)"),
    "sampling": ("structure.missing_parent", r"parent"),
    "twice": ("structure.exported_twice", r"cart.*twice"),
}
CODE = {fault: code for fault, (code, _says) in NAMED.items()}
ERRORS = {  # what the errors of a fault are about: "code message"
    "clock-set": r"skew.impossible .*web-1",
    **dict.fromkeys(["lost", "doubled", "reordered"], r"consistency\S+ orders "),
    "deadlock": r"deadlock\S+ .*order ben-4",
    "race": r"race\S+ revenue|consistency\S+ shared variables",
    "stale": r"consistency\S+ stock ",
    "replicas": r"metric.two_writers .*catalogue",
}


def attribute(owner, key):
    return next(each["value"]["stringValue"] for each in owner["attributes"] if each["key"] == key)


def duration_ns(span):
    return int(span["endTimeUnixNano"]) - int(span["startTimeUnixNano"])


class Run:
    def __init__(self, name: Path):
        self.path = Path(f"{name}.jsonl.gz")
        truth = json.loads(Path(f"{name}.truth.json").read_text("utf-8"))
        self.faults = {fault["fault"]: fault for fault in truth["faults"]}

    @cached_property
    def report(self):
        return spanproof.check(self.path)

    @cached_property
    def spans(self):
        """Read without spanproof."""
        return [
            span | {"service": attribute(source["resource"], "service.name")}
            for line in gzip.decompress(self.path.read_bytes()).splitlines()
            for source in json.loads(line).get("resourceSpans", ())
            for scope in source["scopeSpans"]
            for span in scope["spans"]
        ]

    def named(self, service, name):
        return [span for span in self.spans if (span["service"], span["name"]) == (service, name)]

    @property
    def mails(self):
        sent = self.named("mail", "process orders")
        return [attribute(span, "messaging.message.id") for span in sent]

    def traces(self, fault):
        return {note["trace_id"] for note in self.faults[fault]["when"] if "trace_id" in note}

    def other_errors(self):
        errors = [
            f"{f.code} {f.message}"
            for f in self.report.findings
            if f.about.harm is spanproof.Harm.ERROR
        ]
        true = [ERRORS[fault] for fault in self.faults if fault in ERRORS]
        return [error for error in errors if not any(re.match(each, error) for each in true)]


def assert_named(run, fault):
    """A finding says what happened, and cites a span of a trace in which it did."""
    code, says = NAMED[fault]
    found = [f for f in run.report.findings if f.code == code]
    found = [f for f in found if re.search(says, " ".join((f.message, *f.details)))]
    assert found, [f.message for f in run.report.findings]
    ids = {span.span_id for finding in found for span in finding.spans}
    cited = {span["traceId"] for span in run.spans if span["spanId"] in ids}
    cited |= {finding.trace_id for finding in found}
    if fault == "sampling":
        assert cited == run.traces(fault)
    elif run.traces(fault):
        assert cited & run.traces(fault)
