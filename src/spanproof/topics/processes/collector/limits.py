"""Sizes and intervals that the Collector refuses, alone or because they contradict each other.

The rules are the Validate methods of v0.165.0. In core: internal/memorylimiter, config/configretry,
processor/batchprocessor and exporter/exporterhelper/internal/queuebatch. In contrib:
processor/tailsamplingprocessor. A value that is not known is NaN, so that it breaks no rule.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.catalogue import SINCE, Facts, facts_of
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import NEWEST, is_before, version
from spanproof.topics.processes.collector.settings import Settings, duration

BATCH_ITEMS: Final = 8192  # the default of send_batch_size, and of a queue's batch.min_size
_BATCH_SIZERS: Final = ("items", "bytes")
_PERCENT_MAX: Final = 100
_SHARDS_MAX: Final = 256
_GC_MIN_S: Final = {"soft": 10, "hard": 0}  # the defaults at each of the limiter's limits
_GC_MAX_S: Final = 30
_INTERVAL_FIRST_S: Final = 5
_INTERVAL_MAX_S: Final = 30


class Fault(NamedTuple):
    node: Node
    what: str  # a sentence without its subject
    help: str
    since: int = 0  # earlier releases accept it
    certain: bool = True  # false if it rests on a default that the component may have changed


class _Value(NamedTuple):
    key: str
    number: float
    written: bool
    unit: str = ""

    def __str__(self) -> str:
        amount = f"{self.number:,.15g}{self.unit}"
        return f"{self.key} ({amount})" if self.written else f"{self.key} (by default {amount})"


def _count(parent: Node, key: str, default: float) -> _Value:
    node = parent.at(*key.split("."))
    return _Value(key, node.number(default), node.value is not None)


def _interval(parent: Node, key: str, default: float) -> _Value:
    node = parent.at(*key.split("."))
    return _Value(key, duration(node, default), node.value is not None, "s")


def check_component(role: str, name: str, body: Node, settings: Settings) -> None:
    """The rules for a component's own keys."""
    rules = {"batch": _of_batcher, "memory_limiter": _of_limiter, "tail_sampling": _of_sampler}
    if (facts := facts_of(role, name)) and (rule := rules.get(facts.type)):
        report(rule(body), name, f"{role} {name}", settings)


def report(faults: Iterable[Fault], name: str, subject: str, settings: Settings) -> None:
    """A fault is a mistake if it is certain, and no release that may be meant accepts it."""
    release = settings.release
    for fault in faults:
        if is_before(release.stated, fault.since):
            continue
        message = f"{subject} {fault.what}"
        if fault.since:
            message += f"; releases before {version(fault.since)} accept that"
        depends_on_release = fault.since and not release.selected
        if fault.certain and not depends_on_release:
            settings.refuse("invalid-setting", name, fault.node, message, fault.help)
        else:
            settings.doubt_start(fault.node, message, fault.help)


def _of_batcher(body: Node) -> Iterator[Fault]:
    usual = _count(body, "send_batch_size", BATCH_ITEMS)
    most = _count(body, "send_batch_max_size", 0)
    if 0 < most.number < usual.number:
        hint = f"raise it to {usual.number:.0f}, or lower send_batch_size"
        yield Fault(body, f"has a {most} below its {usual}", hint)


def _of_sampler(body: Node) -> Iterator[Fault]:
    shards = _count(body, "num_shards", 1)
    if shards.number > _SHARDS_MAX:
        yield Fault(body.at(shards.key), f"has {shards} above {_SHARDS_MAX}", "lower num_shards")
    if shards.number > 1 and body.at("tail_storage").value:
        yield Fault(body.at(shards.key), "has both several shards and tail_storage", "remove one")


def _of_limiter(body: Node) -> Iterator[Fault]:
    yield from _not_positive(body, _interval(body, "check_interval", math.nan))
    limits = [_count(body, f"limit_{unit}", 0) for unit in ("mib", "percentage")]
    spikes = [_count(body, f"spike_{limit.key}", 0) for limit in limits]
    if any(limit.written for limit in limits) and all(limit.number == 0 for limit in limits):
        yield Fault(body, "has a limit of 0", "set a positive limit_mib or limit_percentage")
    for limit, spike in zip(limits, spikes, strict=True):
        if 0 < limit.number <= spike.number:
            what = f"has a {spike} that is not below its {limit}"
            yield Fault(body.at(spike.key), what, f"lower {spike.key} to a fifth of the limit")
    for share in (limits[1], spikes[1]):
        if share.number > _PERCENT_MAX:
            yield Fault(body.at(share.key), f"has a {share} above 100", f"lower {share.key}")
    yield from _of_collections(body)


def _of_collections(body: Node) -> Iterator[Fault]:
    """The intervals between the limiter's garbage collections. A maximum of 0 is none."""
    least = {
        k: _interval(body, f"min_gc_interval_when_{k}_limited", s) for k, s in _GC_MIN_S.items()
    }
    most = {k: _interval(body, f"max_gc_interval_when_{k}_limited", _GC_MAX_S) for k in _GC_MIN_S}
    if least["soft"].number < least["hard"].number:
        yield _below(body, least["soft"], least["hard"])
    for upper, lower in (*((most[k], least[k]) for k in most), (most["soft"], most["hard"])):
        if 0 < upper.number < lower.number:
            has_new_key = any(one.written for one in most.values())
            since = 0 if has_new_key else SINCE["limiter_bounds_gc_intervals"]
            yield _below(body, upper, lower)._replace(since=since)


def of_queue(queue: Node, facts: Facts, release: int | None) -> Iterator[Fault]:
    """`queue` is enabled, unless a variable decides that."""
    if queue.at("enabled").unresolved:
        return
    size = _count(queue, "queue_size", facts.queue_size)
    if size.number <= 0:
        yield Fault(queue.at(size.key), "has no capacity", "set a positive queue_size")
    if facts.queue_key == "remote_write_queue":  # it has rules of its own, and no batch
        return
    yield from _not_positive(queue, _count(queue, "num_consumers", 1))
    if has_batch(queue, facts):
        yield from _of_batch(queue, size, facts, release)


def has_batch(queue: Node, facts: Facts) -> bool:
    """Writing the key turns it on, and a processor that is a queue has it by default."""
    enabled = queue.at("batch", "enabled")
    is_on = enabled.value is None or enabled.is_true
    return is_on and ("batch" in queue.fields or facts.behaviour == "queue")


def batch_sizer(queue: Node) -> str:
    """Its own, or else the queue's if that is written and `batch` is not null, or else items."""
    batch = queue.at("batch")
    inherited = queue.at("sizer").word if batch.value is not None else ""
    return batch.at("sizer").word or inherited or "items"


def _of_batch(queue: Node, size: _Value, facts: Facts, release: int | None) -> Iterator[Fault]:
    batch, sizer = queue.at("batch"), batch_sizer(queue)
    # An exporter with its own size of queue has its own batch too, as Elasticsearch's does.
    has_own_defaults = facts.checked < NEWEST and facts.queue_size != Facts.queue_size
    knows_defaults = not (has_own_defaults or is_before(release, SINCE["batch_inherits_sizer"]))
    least = _count(queue, "batch.min_size", BATCH_ITEMS if knows_defaults else math.nan)
    most = _count(queue, "batch.max_size", 0)
    certain = least.written or facts.checked == NEWEST
    yield from _not_positive(queue, _interval(queue, "batch.flush_timeout", 1))
    for one in (least, most):
        if one.number < 0:
            yield Fault(batch, f"has a negative {one}", "set it to 0 or more")
    if 0 < most.number < least.number:
        hint = f"set batch.min_size to {most.number:.0f} or less"
        yield Fault(batch, f"has a {most} below its {least}", hint, certain=certain)
    if sizer == "requests":
        if knows_defaults:
            what = "counts its batch in requests, which a batch cannot do"
            yield Fault(batch, what, f"set batch.sizer to {' or '.join(_BATCH_SIZERS)}")
    elif sizer == (queue.at("sizer").word or facts.sizer) and 0 < size.number < least.number:
        what = f"is smaller than its batch: {least} is above {size}, and both count {sizer}"
        yield Fault(batch, what, "raise queue_size, or lower batch.min_size", certain=certain)


def of_retries(retry: Node, facts: Facts, *, enabled: bool) -> Iterator[Fault]:
    """An exporter's retries must last for at least one interval."""
    limit = _interval(retry, "max_elapsed_time", facts.retry_for)
    # Remote write begins with 50ms, and exporters that were not checked may have their own default.
    is_standard = facts.checked == NEWEST and facts.type != "prometheus_remote_write"
    first = _interval(retry, "initial_interval", _INTERVAL_FIRST_S if is_standard else 0)
    longest = _interval(retry, "max_interval", _INTERVAL_MAX_S if facts.retry_for else 0)
    if interval := next((one for one in (longest, first) if 0 < limit.number < one.number), None):
        what = f"ends after {limit.number:g}s, which is less than its {interval}"
        hint = "raise max_elapsed_time; a number without a unit counts nanoseconds"
        since = 0 if enabled else SINCE["disabled_retries_are_validated"]
        yield Fault(retry.at(limit.key), what, hint, since)


def _not_positive(parent: Node, value: _Value) -> Iterator[Fault]:
    if value.number <= 0:
        node = parent.at(*value.key.split("."))
        yield Fault(node, f"has a {value} that is not positive", f"raise {value.key}")


def _below(parent: Node, low: _Value, high: _Value) -> Fault:
    return Fault(parent, f"has a {low} below its {high}", f"raise {low.key}, or lower {high.key}")
