"""Origins of errors: the deepest spans that report one.

    SERVER POST /order      ━━━━━━━━━━━━━ ✗
    └ CLIENT GET /cart        ━━━━━━━━━ ✗       the origin: connection refused

Calls that did not reach one callee are one finding, whoever called; other errors are one for each
caller, callee and message. O(spans + attributes).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from functools import partial
from itertools import count
from operator import or_
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.calls.errors import Logged, find_logged, merge_logged
from spanproof.calls.reasons import alike, is_address, without_numbers, without_particulars
from spanproof.findings import Finding
from spanproof.findings.cases import add_cases
from spanproof.findings.durations import moment, plural
from spanproof.findings.spans import SourceLine
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across, Rule
from spanproof.table.grouping import rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.origin.search import (
    Failure,
    Origin,
    Origins,
    add_origins,
    find_above,
    find_failures,
    find_services_at,
    list_origins,
)
from spanproof.vocabulary.thresholds import Thresholds

_MESSAGE_MAX: Final = 120
_NAMED_MAX: Final = 3
_PLACE_MAX: Final = 100  # characters of a frame's file, and of its function
_METHOD: Final = re.compile(r"^[\w.]+/")
_GROUPS_MAX: Final = 20  # in the evidence
_HOPS_MAX: Final = 3  # links between parts that are followed with a pass each


class _Digest(NamedTuple):
    """`reached` has the positions of spans of other parts with a failure below them here."""

    origins: Origins
    reached: set[int]


def search_origins() -> Steps[tuple[Origins, dict[str, int]]]:
    logged = yield from collect(_find_logged, merge_logged)
    seeds: set[int] = set()
    for n_passes in count(1):  # more than once only if a failing request was called through a link
        digest = yield from collect(
            partial(_digest, np.array(sorted(seeds), np.int64), logged), _merge
        )
        if digest.reached <= seeds:
            break
        seeds |= digest.reached
        if n_passes == _HOPS_MAX:
            from spanproof.topics.requests.origin.chains import follow_chains

            seeds = yield from follow_chains(seeds)
    named = yield from _name_addresses(digest.origins)
    return named, {"origins": sum(one.n_spans for one in named.values())}


def _find_logged(part: Recording) -> Logged:
    return find_logged(part.logs, part.linked.call_attributes) if len(part.logs) else {}


def _digest(seeds: Int64, logged: Logged, part: Recording) -> _Digest:
    linked, n = part.linked, len(part.spans)
    failed = np.append(find_failures(part.requests), np.zeros(len(linked.spans) - n, np.bool_))
    rows = part.find_rows(seeds)
    above = find_above(linked.identity, failed, rows[rows >= 0])
    return _Digest(
        add_origins({}, list_origins(part.requests, rows_where(failed & ~above), logged)),
        set(linked.positions[n:][above[n:]].tolist()),
    )


def _merge(first: _Digest, second: _Digest) -> _Digest:
    first.reached.update(second.reached)
    return _Digest(add_origins(first.origins, second.origins.values()), first.reached)


def _name_addresses(found: Origins) -> Steps[Origins]:
    """With the service in place of an address at which it, and no other, answered calls."""
    callees = (one.callee for origin in found.values() for one in (origin.failure, origin.released))
    addresses = frozenset(filter(is_address, callees))
    if not addresses:
        return found
    answered = yield from collect(partial(_find_services, addresses), or_)
    n_services = Counter(address for address, *_names in answered)
    names = {address: own for address, *own in answered if n_services[address] == 1}

    def rename(failure: Failure, nth: int) -> Failure:
        return (
            failure._replace(callee=names[failure.callee][nth])
            if failure.callee in names
            else failure
        )

    renamed = (
        one._replace(failure=rename(one.failure, 0), released=rename(one.released, 1))
        for one in found.values()
    )
    return add_origins({}, renamed)


def _find_services(addresses: frozenset[str], part: Recording) -> set[tuple[str, str, str]]:
    return find_services_at(addresses, part.requests)


def list_causes(found: Mapping[str, Origins], _limits: Thresholds) -> Iterator[Finding]:
    """The most frequent first."""
    causes: dict[tuple[str, ...], list[Origin]] = {}
    for one in sorted(found["origins"].values(), key=lambda one: one.earliest):
        causes.setdefault(_key(one.failure), []).append(one)
    return map(_describe, sorted(causes.values(), key=lambda own: -sum(one.n_spans for one in own)))


def _key(failure: Failure) -> tuple[str, ...]:
    """What the errors of one cause share."""
    callee = alike(failure.callee)
    if failure.reason and callee:
        return (callee,)
    return (
        failure.service,
        callee or without_numbers(failure.operation),
        without_particulars(failure.message),
    )


def _describe(cause: list[Origin]) -> Finding:
    """Of origins in the order in which they began."""
    (first_ns, first), n = cause[0].earliest, sum(one.n_spans for one in cause)
    callers = [*dict.fromkeys(one.failure.service for one in cause)]
    operations = [*dict.fromkeys(one.failure.operation for one in cause)]
    # A host's name says more than an interface's.
    callee = min((one.failure.callee for one in cause), key=lambda name: name != name.lower())
    unreached, several = bool(cause[0].failure.reason), len(callers) * len(operations) > 1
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
                "caller": one.failure.service,
                "operation": one.failure.operation,
                "message": one.failure.message[:1000],
                "spans": one.n_spans,
            }
            for one in cause[:_GROUPS_MAX]
        ],
    }
    details, advice, source = [f"Called by {who}."] * several, "", None
    if cause[0].stack_trace:
        detail, advice, facts = _describe_stack_trace(cause[0].stack_trace)
        details.append(detail)
        evidence |= facts
        if frame := facts.get("frame"):
            source = SourceLine(frame["file"], frame["line"])
    if callee and unreached:
        advice = f"check that {callee} runs, and read its logs"
    return Finding.of(
        CODES,
        "status.origin",
        f"{message}: {summary}" if summary else message,
        (first,),
        evidence,
        details=tuple(details),
        advice=advice,
        subject=_identify(cause[0].released),
        identity=_identify(cause[0].failure),
        source=source,
        cases=add_cases(one.cases for one in cause),
    )


def _describe_stack_trace(text: str) -> tuple[str, str, dict[str, Any]]:
    """(a line of detail, the advice, more evidence)."""
    from spanproof.calls.stack_traces import find_application_frame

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


def _identify(failure: Failure) -> str:
    """Addresses are given out anew with every deployment: then the caller is what stays."""
    if not is_address(failure.callee):
        return " ".join(_key(failure))
    return " ".join(_key(failure._replace(callee="", message=failure.reason or failure.message)))


def _summarise(cause: list[Origin]) -> str:
    """The message, if there is one and it is short; else the reasons in the order they came."""
    message = cause[0].failure.message
    reasons = [*dict.fromkeys(one.failure.reason for one in cause)]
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


RULE: Final = Rule({"origins": Across("the origins of errors", search_origins)}, list_causes)
