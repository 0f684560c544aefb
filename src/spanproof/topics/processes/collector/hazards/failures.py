"""Errors that concern a part of a request, or that a component classifies in its own way.

A retry sends the whole request unless the error names the failed part (core,
exporter/exporterhelper/internal/retry_sender.go). The rest is from each component in contrib.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from spanproof.topics.processes.collector import advice
from spanproof.topics.processes.collector.catalogue import IGNORES_ERRORS_SINCE, SINCE
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.problems import listed
from spanproof.topics.processes.collector.queueing import Site
from spanproof.topics.processes.collector.releases import is_before, version

_MAKE_DELTAS: Final = ("statsd", "count", "sum", "cumulative_to_delta")
_RETRY_ON_429: Final = "exporter.prometheusremotewritexporter.RetryOn429"  # spelt so in the source


def of_statements(one: Component, release: int | None) -> Iterator[Hazard]:
    """One record on which an OTTL statement or condition fails can take all others with it."""
    if not (since := IGNORES_ERRORS_SINCE.get(one.facts.type)):
        return
    signals = one.body.fields.values()
    if one.facts.type == "filter" and all(
        s.fields.keys() & {"include", "exclude"} for s in signals
    ):
        return  # the older form, without OTTL
    mode = one.body.at("error_mode").word
    groups = (group for section in signals for group in section.entries)
    if any(group.at("error_mode").word == "propagate" for group in groups):
        mode = "propagate"
    if mode == "propagate" or (not mode and (release or 0) < since):
        default = "" if mode else f", the default before {version(since)}"
        what = (
            "rejects a whole request if a statement or condition fails on one record "
            f"(error_mode: propagate{default})"
        )
        hint = "set error_mode: ignore"
        yield Hazard(one, "statement", "fail", what, hint, common=not (mode or release))


def of_exporter(one: Component, signals: Collection[str], site: Site) -> Iterator[Hazard]:
    if one.facts.retries_all and one.retry == "endless":
        what = (
            "retries for ever a request that the backend will never accept, "
            "because it treats no error as permanent; a few such requests stop all exports"
        )
        hint = "alert on a growing queue; a finite max_elapsed_time would lose data in long outages"
        yield Hazard(one, "stuck", "other", what, hint)
    if parts := _parts(one, signals):
        what = f"sends {parts}; if one fails, a retry delivers the others again"
        yield Hazard(one, "part", "partial" if one.retry == "off" else "resend", what, "")
    if one.facts.type == "load_balancing":
        yield from _balancer(one, site)
    yield from _unretried(one, site)


def of_deltas(exporter: Component, unconverted: Sequence[Component]) -> Iterator[Hazard]:
    """`unconverted` is what its data passes with no delta_to_cumulative afterwards."""
    makers = [
        one
        for one in unconverted
        if one.facts.type in _MAKE_DELTAS or "DELTA" in one.body.at("aggregation_temporality").word
    ]
    if makers or any(one.behaviour in ("push", "consume") for one in unconverted):
        whose = f"such as those of {listed(makers)}" if makers else "if clients send any"
        what = f"drops sums and histograms with delta temporality, {whose}"
        hint = "put a deltatocumulative processor before it"
        yield Hazard(exporter, "delta", "discard", what, hint, common=not makers)


def _parts(one: Component, signals: Collection[str]) -> str:
    if one.facts.type == "clickhouse" and "metrics" in signals:
        return "one insert for each type of metric"
    if one.facts.type != "kafka":
        return ""
    keys = tuple(f"partition_{signal}_" for signal in signals)
    keyed = any(key.startswith(keys) and value.is_true for key, value in one.body.fields.items())
    encodings = (one.body.at(s, "encoding").word or one.body.at("encoding").word for s in signals)
    by_record = any(encoding.startswith(("jaeger_", "raw")) for encoding in encodings)
    return "a request as several messages" if keyed or by_record else ""


def _unretried(one: Component, site: Site) -> Iterator[Hazard]:
    """Errors that pass with time, but that the exporter's retries do not cover."""
    throttled = "does not retry when the backend limits its rate (HTTP 429)"
    statuses = one.body.at("retry", "retry_on_status")
    timed_apart = SINCE["remote_write_times_each_attempt"]
    match one.facts.type:
        case "prometheus_remote_write":
            hint = f"start the Collector with --feature-gates={_RETRY_ON_429}"
            yield Hazard(one, "throttled", "fail", throttled, hint)
            if one.retry == "off":
                what = "makes every error permanent, so no sender retries an outage"
                hint = advice.preventing("not_retried", [one], {one: site}, about=one)
                yield Hazard(one, "outage", "fail", what, hint)
            elif is_before(one.release, timed_apart) and not one.body.at("timeout").is_zero:
                what = (
                    f"gives up after timeout ({one.body.at('timeout').word or '5s'}), which covers "
                    f"all its retries before {version(timed_apart)}, whatever max_elapsed_time says"
                )
                hint = "set timeout: 0; a request that gets no answer then waits without a limit"
                yield Hazard(one, "outage", "fail", what, hint)
        case "influxdb":
            yield Hazard(one, "throttled", "fail", throttled, "raise the backend's rate limit")
        case "opensearch":
            what = "takes a failed connection for a permanent error, so it never retries an outage"
            hint = "check whether your release has fixed contrib issue 49208"
            yield Hazard(one, "outage", "fail", what, hint)
        case "elasticsearch" if "503" not in (status.word for status in statuses.texts()):
            what = "drops documents that get HTTP 503, because retry.retry_on_status lacks it"
            hint = "set retry.retry_on_status: [429, 500, 502, 503, 504]"
            yield Hazard(one, "outage", "discard", what, hint)


def _balancer(one: Component, site: Site) -> Iterator[Hazard]:
    """Its top level can give data to another backend, but only by sending all of it again."""
    assert one.levels
    outer, can_fail, changing = one.levels
    buffered = one.nested and one.queue and not one.queue.waits
    if changing and not can_fail and one.retry == "endless":
        # It stops a backend's exporter only when all calls have returned (wrapped_exporter.go).
        what = "can wait for ever for a backend that has left, and then stops sending to all others"
        hint = "set a top-level timeout, or limit protocol.otlp.retry_on_failure.max_elapsed_time"
        yield Hazard(one, "stuck", "other", what, hint)
    if can_fail and len(one.body.at("resolver", "static", "hostnames").entries) != 1:
        fault = "the queue of one is full" if buffered else "one fails"
        hint = advice.waiting_for_each_backend(one, site)
        if changing:
            hint = (
                "no setting prevents both this and loss while backends change; if loss does less "
                "harm, enable sending_queue at both levels, and retry only under protocol.otlp"
            )
        who = "the sender's retry" if outer == "off" else "its top-level retry_on_failure"
        what = (
            f"splits a request among its backends; if {fault}, {who} delivers the other parts "
            "again, so the healthy backends get duplicates"
        )
        yield Hazard(one, "part", "partial" if outer == "off" else "resend", what, hint)
    if changing and (buffered or outer == "off"):
        what = "gives up the data for a backend that leaves, as in a rollout or a scale-down"
        hint = (
            "if duplicates do less harm, enable the top-level retry_on_failure and sending_queue, "
            "and disable protocol.otlp.sending_queue"
        )
        yield Hazard(one, "rollout", "discard" if buffered else "fail", what, hint)
