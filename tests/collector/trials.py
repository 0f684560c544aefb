"""Trials of advice: a piece of it, the fault that it should cure, and the file that follows it."""

import re
from typing import NamedTuple

import yaml
from tests.collector import following
from tests.collector.asking import ask
from tests.collector.configurations import (
    NO_MEMORY,
    NO_ROOM_FOR_TRACES,
    PATIENT,
    SMALL,
    STORED,
    assemble,
    copy,
    exporter,
)
from tests.collector.disks import DISK_BYTES
from tests.collector.scenarios import LARGE_SPAN_BYTES, Scenario, compose
from tests.support.collector_advice import merge

STRESS = ("outage", "deadline", "shutdown")  # what the usual advice against a loss makes worse
FAULTS = {
    "not_retried": ("outage",),
    "retry_exhausted": ("outage",),
    "queue_full": ("outage",),
    "resent": ("outage",),
    "deadline": ("outage", "deadline"),
    "shutdown": ("outage", "shutdown"),
    "crash": ("outage", "crash"),
    "disk_full": ("outage", "disk"),
    "limiter": ("memory",),
    "evicted": ("eviction",),
}
"""By cause. The other causes need particular data, and have only the cases below."""
_SETTINGS = {
    "memory": {"memory_limiter": NO_MEMORY},
    "eviction": {"tail_sampling": NO_ROOM_FOR_TRACES},
}
_LONG_DEADLINE_S = 20  # a cured Collector answers in time even on a busy machine


class Trial(NamedTuple):
    """`entry` is the finding or note of `before` whose help `after` follows."""

    entry: dict
    before: Scenario
    after: Scenario

    @property
    def stressed(self):
        faults = _place(STRESS, self.after.config["exporters"])
        return Scenario(f"{self.before.name}-stressed", self.after.config, faults)


def list_entries(config, folder):
    """The findings and notes."""
    (path := folder / "asked.yaml").write_text(yaml.safe_dump(config))
    report = ask("collector", path)
    assert report["well_formed"], (report, config)
    return [*report["findings"], *report["notes"]]


def name_kind(entry):
    """Two pieces of advice are of one kind if they differ only in names and numbers."""
    return entry["cause"], re.sub(r"otlp_\S+|\d+", "…", entry["help"])


def prepare(before, entry):
    config = following.follow(before.config, entry, DISK_BYTES if "disk" in before.kinds else None)
    after = before._replace(name=f"{before.name}-after", config=config, deadline_s=_LONG_DEADLINE_S)
    return Trial(entry, before, after)


def provoke(name, config, entry):
    """A scenario with the fault against which the entry gives advice."""
    kinds, down, config = FAULTS[entry["cause"]], set(config["exporters"]), copy(config)
    if entry["cause"] == "resent":  # it names the exporter that gets the duplicates
        down.discard(entry["component"])
    for kind in kinds:
        config["processors"] = merge(config["processors"], _SETTINGS.get(kind, {}))
    return Scenario(name, config, _place(kinds, down), LARGE_SPAN_BYTES if "disk" in kinds else 0)


def _place(kinds, down):
    return frozenset((k, name) for k in kinds for name in (down if k == "outage" else [None]))


class Case(NamedTuple):
    """A scenario with one reason for harm, so that one piece of advice must end all of it."""

    cause: str
    component: str
    scenario: Scenario


def _case(name, stages, body, *faults, **options):
    """`name` is CAUSE.COMPONENT, perhaps with a number. `body` is one exporter, or several."""
    cause, component, *_ = name.split(".")
    exporters = {"otlp_grpc": body} if "endpoint" in body else body
    faults = faults or FAULTS.get(cause, ())
    return Case(cause, component, compose(name, stages, exporters, *faults, **options))


_FAN_OUT = {"otlp_grpc": exporter(size=SMALL), "otlp_http": exporter()}
_WHOLE = {"batch": {"send_batch_size": 7, "timeout": PATIENT}}
_FAILING = {"error_mode": "propagate", "trace_conditions": ['Substring(span.name, 0, 8) == "x"']}
_LARGE = {"span_bytes": LARGE_SPAN_BYTES}
CASES = [
    _case("not_retried.otlp_grpc", "", exporter("plain", "off")),
    _case("not_retried.batch", "batch", exporter("off", "off")),
    _case("retry_exhausted.otlp_grpc", "", exporter("plain", "finite")),
    _case("retry_exhausted.otlp_grpc.2", "batch", exporter("blocking", "finite")),
    _case("queue_full.batch", "batch", exporter(size=SMALL)),
    _case("queue_full.tail_sampling", "tail_sampling", exporter(size=SMALL)),
    _case("resent.otlp_http", "", _FAN_OUT),
    _case("resent.otlp_http.2", "", _FAN_OUT | {"otlp_grpc": exporter("waiting", "finite")}),
    _case("resent.otlp_http.3", "", _FAN_OUT | {"otlp_grpc": exporter("off", "off")}),
    _case("deadline.batch", "batch", exporter("blocking", size=SMALL)),
    _case("deadline.otlp_grpc", "", _FAN_OUT | {"otlp_grpc": exporter("off")}),
    _case("shutdown.otlp_grpc", "", exporter()),
    _case("shutdown.batch", "batch", exporter("stored and blocking", size=SMALL)),
    _case("crash.otlp_grpc", "", exporter()),
    _case("crash.batch", "batch", exporter()),
    _case("disk_full.otlp_grpc", "batch", exporter("stored"), **_LARGE),
    _case("limiter.batch", "batch memory_limiter", exporter(), settings=_SETTINGS["memory"]),
    _case("evicted.tail_sampling", "tail_sampling", exporter(), settings=_SETTINGS["eviction"]),
    _case("late.tail_sampling", "tail_sampling", exporter(), "slow trace"),
    _case("statement.filter", "batch filter", exporter(), settings=_WHOLE | {"filter": _FAILING}),
    _case("oversized.otlp_grpc", "batch", exporter(), settings=_WHOLE, **_LARGE),
    _case("oversized.otlp_grpc.2", "batch", exporter("off", "off"), settings=_WHOLE, **_LARGE),
    _case("oversized.otlp", "", {"otlp_http": exporter()}, span_bytes=5 << 20),
]
RARE_FILES = [
    assemble(["queue_batch"], {"otlp_http": exporter()}, settings={"queue_batch": STORED})
]
"""Their advice is tried for every seed, although its harm does not show in every run."""
