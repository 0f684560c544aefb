"""Status: where did the errors that spans report begin?

A note, never a verdict: an error is the application's business. Calls that did not reach one
callee are one finding, whoever called; other errors are one for each caller, callee and message.
O(spans + attributes), and a sort of the spans in error.
"""

from __future__ import annotations

import re
from typing import Any, Final

import numpy as np

from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import moment, plural
from spanproof.order import Order
from spanproof.recording import Recording
from spanproof.topics.status.codes import CODES
from spanproof.topics.status.mismatches import MISMATCH, describe_mismatch, tally_mismatches
from spanproof.topics.status.origins import Origin, deepest, failures, origins
from spanproof.topics.status.reasons import alike, is_address, without_numbers, without_particulars

CODE: Final = "status.origin"
_MESSAGE_MAX: Final = 120
_NAMED_MAX: Final = 3
_PLACE_MAX: Final = 100  # characters of a frame's file, and of its function
_METHOD: Final = re.compile(r"^[\w.]+/")
_GROUPS_MAX: Final = 20  # in the evidence


def judge(recording: Recording, *, limit: int | None = None) -> Judgement:
    """Mismatches, then a finding for each origin of errors, the most frequent first."""
    order = recording.order
    rows = deepest(order.identity, failures(recording.requests))
    causes: dict[tuple[str, ...], list[Origin]] = {}
    for one in origins(order.identity, rows):
        causes.setdefault(_key(one), []).append(one)
    ranked = sorted(causes.values(), key=lambda cause: -sum(one.rows.size for one in cause))
    mismatches = list(tally_mismatches(recording.requests).values())
    return Judgement(
        check="status",
        findings=(
            *map(describe_mismatch, mismatches[:limit]),
            *(_finding(order, cause) for cause in ranked[:limit]),
        ),
        counts={code: len(of) for code, of in ((MISMATCH, mismatches), (CODE, ranked)) if of},
        covered={"spans": len(order.table), "origins": int(rows.size)},
    )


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


def _finding(order: Order, cause: list[Origin]) -> Finding:
    start = order.start
    cause = sorted(cause, key=lambda one: start[one.rows].min())
    rows = np.concatenate([one.rows for one in cause])
    first, n = int(rows[start[rows].argmin()]), int(rows.size)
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
    if order.timed[first]:
        time = _time(int(start[first]))
        message += f" at {time}" if n == 1 else f", the first at {time}"
    said = _said(cause)
    evidence: dict[str, Any] = {
        "spans": n,
        "callee": callee,
        "callers": callers,
        "unreachable": unreached,
        "first_unix_ns": int(start[first]),
        "last_unix_ns": int(start[rows].max()),
        "groups": [
            {
                "caller": one.service,
                "operation": one.operation,
                "message": one.message[:1000],
                "spans": int(one.rows.size),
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
        f"{message}: {said}" if said else message,
        (first,),
        evidence,
        details=tuple(details),
        advice=advice,
        subject=_subject(cause[0]),
    )


def _describe_stack_trace(text: str) -> tuple[str, str, dict[str, Any]]:
    """(a line of detail, the advice, more evidence)."""
    from spanproof.topics.status.stack_traces import find_application_frame

    how = "add -o report.html and click the span"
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


def _said(cause: list[Origin]) -> str:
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
