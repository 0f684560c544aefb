"""Codes of `skew`: what clocks can and cannot explain."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "skew.impossible": Code.of(
        Harm.ERROR,
        "no clock offset or drift explains the order of these spans",
        "Whatever offset and drift (up to 500 ppm) the clocks had, these spans cannot have "
        "happened as recorded: a timestamp, a parent or link, or a clock's name is wrong.",
        "Look for times set by hand, a clock that was stepped, a wrong parent or link, or two "
        "machines with one host name.",
        many="{} spans are in an order that no clock offset or drift explains",
        flag="impossible time",
        picture="conflict",
        live="unsettled",
    ),
    "skew.contradiction": Code.of(
        Harm.BROKEN_TRACE,
        "timestamps conflict, unless an assumption is wrong here",
        "These times conflict only if servers end before their callers, links are given as their "
        "spans begin, or clocks do not drift. The assumption is dropped, and the verdict rests on "
        "what is definite.",
        "If the assumption holds in your system, add --trust KIND; if not, --distrust KIND.",
        flag="times conflict",
        picture="conflict",
        live="unsettled",
    ),
    "skew.explained": Code.of(
        Harm.BROKEN_TRACE,
        "a clock offset explains spans in the wrong order",
        "The two clocks show different times: latencies between their spans are wrong by the "
        "offset.",
        "Synchronise the clocks (NTP, PTP); spanproof skew shows every offset.",
        cause=True,
        flag="clock offset",
        picture="conflict",
    ),
    "skew.rounded": Code.of(
        Harm.MINOR,
        "rounded start times explain spans that seem to start early",
        "A start that is rounded down can precede its parent's start even if the clocks agree.",
        "Ignore differences below that unit.",
        cause=True,
        flag="rounded time",
        picture="conflict",
    ),
    "skew.adjusted": Code.of(
        Harm.BROKEN_TRACE,
        "another tool moved these timestamps",
        "Moved times hide a clock offset, and latencies between hosts are then guesses.",
        "Export the raw spans.",
        cause=True,
        picture="conflict",
    ),
    "skew.shared_name": Code.of(
        Harm.BROKEN_TRACE,
        "timestamps conflict, unless several machines share one service name",
        "Spans without a host or an instance id cannot be assigned to a machine, so no offset can "
        "be found or corrected.",
        "Set host.name or service.instance.id in the resource; if it is one machine, add "
        "--trust service-clock.",
        cause=True,
        flag="several clocks",
        picture="conflict",
    ),
}

HOW: Final = {  # code: what became of its constraints, as the figures count them
    "skew.rounded": "resolution",
    "skew.explained": "explained",
    "skew.contradiction": "contradiction",
    "skew.shared_name": "contradiction",
    "skew.impossible": "impossible",
}
