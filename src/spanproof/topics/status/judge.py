"""Status: where did the errors that spans report begin?

A note, never a verdict: an error is the application's business. Calls that did not reach one
callee are one finding, whoever called; other errors are one for each caller, callee and message.
O(spans + attributes), and a sort of the spans in error.
"""

from __future__ import annotations

import re
from collections import Counter
from functools import partial
from itertools import count
from operator import or_
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.findings import Finding, Judgement
from spanproof.findings.cases import add_cases
from spanproof.findings.durations import moment, plural
from spanproof.order.tallies import Tally, merge_tallies
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.table.grouping import rows_where
from spanproof.topics.status.codes import CODES
from spanproof.topics.status.mismatches import MISMATCH, describe_mismatch, tally_mismatches
from spanproof.topics.status.origins import (
    Origin,
    Origins,
    add_origins,
    failures,
    find_above,
    find_services_at,
    origins,
)
from spanproof.topics.status.reasons import alike, is_address, without_numbers, without_particulars

CODE: Final = "status.origin"
_MESSAGE_MAX: Final = 120
_NAMED_MAX: Final = 3
_PLACE_MAX: Final = 100  # characters of a frame's file, and of its function
_METHOD: Final = re.compile(r"^[\w.]+/")
_GROUPS_MAX: Final = 20  # in the evidence
_HOPS_MAX: Final = 3  # links between parts that are followed with a pass each


class _Digest(NamedTuple):
    """`reached` has the positions of spans of other parts with a failure below them here."""

    origins: Origins
    mismatches: Tally
    reached: set[int]
    n_spans: int


def analyse(limit: int | None) -> Steps[Judgement]:
    """Mismatches, then a finding for each origin of errors, the most frequent first."""
    seeds: set[int] = set()
    for n_passes in count(1):  # more than once only if a failing request was called through a link
        digest = yield from collect(partial(_digest, np.array(sorted(seeds), np.int64)), _merge)
        if digest.reached <= seeds:
            break
        seeds |= digest.reached
        if n_passes == _HOPS_MAX:
            from spanproof.topics.status.chains import follow_chains

            seeds = yield from follow_chains(seeds)
    causes: dict[tuple[str, ...], list[Origin]] = {}
    named = yield from _name_addresses(digest.origins)
    for one in sorted(named.values(), key=lambda one: one.earliest):
        causes.setdefault(_key(one), []).append(one)
    ranked = sorted(causes.values(), key=lambda cause: -sum(one.n_spans for one in cause))
    mismatches = list(digest.mismatches.values())
    return Judgement(
        check="status",
        findings=(*map(describe_mismatch, mismatches[:limit]), *map(_finding, ranked[:limit])),
        counts={code: len(of) for code, of in ((MISMATCH, mismatches), (CODE, ranked)) if of},
        covered={"spans": digest.n_spans, "origins": sum(one.n_spans for one in named.values())},
    )


def _digest(seeds: Int64, recording: Recording) -> _Digest:
    linked, n = recording.linked, len(recording.spans)
    failed = np.append(failures(recording.requests), np.zeros(len(linked.spans) - n, np.bool_))
    rows = recording.find_rows(seeds)
    above = find_above(linked.identity, failed, rows[rows >= 0])
    return _Digest(
        add_origins({}, origins(recording.identity, rows_where(failed & ~above))),
        tally_mismatches(recording.requests),
        set(linked.positions[n:][above[n:]].tolist()),
        n,
    )


def _merge(first: _Digest, second: _Digest) -> _Digest:
    first.reached.update(second.reached)
    return _Digest(
        add_origins(first.origins, second.origins.values()),
        merge_tallies(first.mismatches, second.mismatches),
        first.reached,
        first.n_spans + second.n_spans,
    )


def _name_addresses(found: Origins) -> Steps[Origins]:
    """With the service in place of an address at which it, and no other, answered calls."""
    addresses = frozenset(one.callee for one in found.values() if is_address(one.callee))
    if not addresses:
        return found
    answered = yield from collect(partial(_find_services, addresses), or_)
    n_services = Counter(address for address, _service in answered)
    names = {address: service for address, service in answered if n_services[address] == 1}
    return add_origins(
        {}, (o._replace(callee=names.get(o.callee, o.callee)) for o in found.values())
    )


def _find_services(addresses: frozenset[str], recording: Recording) -> set[tuple[str, str]]:
    return find_services_at(addresses, recording.identity)


def _key(origin: Origin) -> tuple[str, ...]:
    """What the errors of one cause share."""
    callee = alike(origin.callee)
    if origin.reason and callee:
        return (callee,)
    return (
        origin.service,
        callee or without_numbers(origin.operation),
        without_particulars(origin.message),
    )


def _finding(cause: list[Origin]) -> Finding:
    """Of origins in the order in which they began."""
    (first_ns, first), n = cause[0].earliest, sum(one.n_spans for one in cause)
    callers = [*dict.fromkeys(one.service for one in cause)]
    operations = [*dict.fromkeys(one.operation for one in cause)]
    # A host's name says more than an interface's.
    callee = min((one.callee for one in cause), key=lambda name: name != name.lower())
    unreached, several = bool(cause[0].reason), len(callers) * len(operations) > 1
    if several:  # of "shop.Cart/Get", the method
        operations = [*dict.fromkeys(_METHOD.sub("", name) for name in operations)]
    who = f"{_some(callers)} · {_some(operations)}".removeprefix(" · ")
    several = several and bool(callee)
    which = f"to {callee}" if several else f"{who} → {callee}" if callee else f"of {who}"
    message = f"{plural(n, 'call' if callee or unreached else 'span')} {which} fail{'s' * (n == 1)}"
    if cause[0].is_timed:
        time = _time(first_ns)
        message += f" at {time}" if n == 1 else f", the first at {time}"
    summary = _summarise(cause)
    evidence: dict[str, Any] = {
        "spans": n,
        "callee": callee,
        "callers": callers,
        "unreachable": unreached,
        "first_unix_ns": first_ns,
        "last_unix_ns": max(one.last_ns for one in cause),
        "groups": [
            {
                "caller": one.service,
                "operation": one.operation,
                "message": one.message[:1000],
                "spans": one.n_spans,
            }
            for one in cause[:_GROUPS_MAX]
        ],
    }
    details, advice = [f"Called by {who}."] * several, ""
    if cause[0].stack_trace:
        detail, advice, facts = _describe_stack_trace(cause[0].stack_trace)
        details.append(detail)
        evidence |= facts
    if callee and unreached:
        advice = f"check that {callee} runs, and read its logs"
    return Finding.of(
        CODES,
        CODE,
        f"{message}: {summary}" if summary else message,
        (first,),
        evidence,
        details=tuple(details),
        advice=advice,
        subject=_subject(cause[0]),
        cases=add_cases(one.cases for one in cause),
    )


def _describe_stack_trace(text: str) -> tuple[str, str, dict[str, Any]]:
    """(a line of detail, the advice, more evidence)."""
    from spanproof.topics.status.stack_traces import find_application_frame

    how = "open the span on the page (-o report.html)"
    frame = find_application_frame(text)
    if frame is None:
        return f"The span has a stack trace. To see it, {how}.", "start with that stack trace", {}
    function = f" in {_tail(frame.function)}" if frame.function else ""
    return (
        f"Innermost application frame: {_tail(frame.file)}:{frame.line}{function}",
        f"start at that line; to see the stack trace, {how}",
        {"frame": frame._asdict()},
    )


def _subject(origin: Origin) -> str:
    """Addresses are given out anew with every deployment: then the caller is what stays."""
    if not is_address(origin.callee):
        return " ".join(_key(origin))
    return " ".join(_key(origin._replace(callee="", message=origin.reason or origin.message)))


def _summarise(cause: list[Origin]) -> str:
    """The message, if there is one and it is short; else the reasons in the order they came."""
    message = cause[0].message
    reasons = [*dict.fromkeys(one.reason for one in cause)]
    if reasons[0] and (len(message) > _MESSAGE_MAX // 2 or len(reasons) > 1):
        return ", then ".join(reasons)
    return message if len(message) <= _MESSAGE_MAX else message[: _MESSAGE_MAX - 1] + "…"


def _tail(name: str) -> str:
    return name if len(name) <= _PLACE_MAX else "…" + name[1 - _PLACE_MAX :]


def _some(names: list[str]) -> str:
    return ", ".join([*names[:_NAMED_MAX], "…"] if len(names) > _NAMED_MAX else names)


def _time(ns: int) -> str:
    """To the second, in UTC."""
    return moment(ns - ns % 10**9).partition("T")[2].removesuffix("Z") + " UTC"
