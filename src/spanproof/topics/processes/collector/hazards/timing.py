"""Data that comes too late, or while a receiver is not running.

In contrib: pkg/stanza/fileconsumer, processor/tailsamplingprocessor,
processor/groupbytraceprocessor, connector/servicegraphconnector and exporter/prometheusexporter.
"""

from __future__ import annotations

from collections.abc import Iterator

from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.routing import samples_by_trace_id


def of_receiver(one: Component) -> Iterator[Hazard]:
    if one.skips_downtime:  # that is a loss in the plain model
        return
    if one.behaviour in ("push", "listen"):
        what = "does not listen during a restart, so a client that does not retry loses its data"
        hint = "let clients retry failed connections, or restart several replicas in turn"
        yield Hazard(one, "restart", "other", what, hint, common=True)
    elif one.behaviour == "tail" and "start_at" not in one.body.fields:
        what = "skips all that was written before its first start (start_at is end by default)"
        yield Hazard(one, "start", "discard", what, "set start_at: beginning")


def of_holder(one: Component) -> Iterator[Hazard]:
    """Of a component that keeps data for a limited time."""
    match one.facts.type:
        case "tail_sampling" if not samples_by_trace_id(one):
            yield _late_span(one)
        case "groupbytrace":
            wait = _setting(one, "wait_duration", "1s")
            what = f"sends a span that comes after {wait} without the rest of its trace"
            yield Hazard(one, "late", "other", what, "raise wait_duration above the longest trace")
        case "service_graph":
            ttl, items = _setting(one, "store.ttl", "2s"), _setting(one, "store.max_items", "1000")
            what = (
                f"misses a call whose two spans arrive more than {ttl} apart, "
                f"or while {items} others are waiting"
            )
            hint = "raise store.ttl above the SDKs' export interval (5s), and max_items with it"
            yield Hazard(one, "late", "discard", what, hint)
        case "prometheus" if one.role == "exporter":
            expiry = _setting(one, "metric_expiration", "5m")
            what = f"removes a series that gets no point for {expiry}, and repeats it until then"
            hint = "set metric_expiration above the longest pause between two points"
            yield Hazard(one, "expired", "other", what, hint)


def _late_span(sampler: Component) -> Hazard:
    """The wait begins when the first span arrives, and an SDK sends a span only when it ends."""
    body = sampler.body
    what = (
        f"waits only {_setting(sampler, 'decision_wait', '30s')} from a trace's first span, "
        "so a later span cannot get its trace sampled"
    )
    if any(text.word == "latency" for text in body.at("policies").texts()):
        what += ", and the latency policy can miss the slowest traces"
    hint = "raise decision_wait above the longest trace, and num_traces with it"
    if not body.at("decision_cache", "sampled_cache_size").number(0):
        what += "; once the trace has left memory, such a span is judged alone"
        hint += "; set decision_cache.sampled_cache_size to keep sampled traces whole"
    return Hazard(sampler, "late", "discard", what, hint)


def _setting(one: Component, path: str, default: str) -> str:
    return f"{path} ({one.body.at(*path.split('.')).word or default})"
