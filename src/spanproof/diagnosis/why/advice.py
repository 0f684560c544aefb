"""What to do about a cause, derived from its evidence."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from spanproof.calls.accounts import advise_by_message
from spanproof.calls.proxies import advise_on_flag
from spanproof.diagnosis.why.attributes import RELEASE
from spanproof.diagnosis.why.blame import Cause
from spanproof.diagnosis.why.changes import DURING, Change, Split
from spanproof.diagnosis.why.failures import find_account, find_flag, read_message
from spanproof.diagnosis.why.model import Attribute, Kind

_STEADY_SHARE: Final = 0.75  # of a place's spans, that are slow
_OWN_SHARE: Final = 0.6  # of the time that a service's operations added
_BY_KIND: Final = {
    Kind.GAP: "check the network and any proxy between it and the other end of these calls",
    Kind.QUEUE: "check the size of its pool of workers or consumers, and the load on it",
    Kind.SILENT: "check that it runs, can be reached, and exports its spans",
    Kind.LOG: "find the code that writes this message",
    Kind.RESOURCE: "raise the limit, or find out what uses the resource",
    Kind.FINDING: "run spanproof check on the second period",
}


def advise(split: Split, cause: Cause, attributes: Sequence[Attribute]) -> str:
    """Return advice on the cause, on what sets its requests apart, and on what spreads its harm."""
    parts = [cause.lead.advice or _advise_change(split, cause, is_set_apart=bool(attributes))]
    for key, value, *_shares in attributes[:1]:
        if RELEASE.search(key):
            parts.insert(0, f"compare {key}={value} with the earlier release, or roll it back")
        else:
            parts.insert(0, f"look at the requests with {key}={value}, or limit them")
    if spreader := cause.spreader:  # retries come first, since they can keep an overload going
        is_urgent = spreader.fails and not (cause.lead.fails and cause.lead.advice)
        parts.insert(0 if is_urgent else len(parts), spreader.advice)
    return "; ".join(filter(None, parts))


def _advise_change(split: Split, cause: Cause, *, is_set_apart: bool) -> str:
    """Without advice to compare requests, if an attribute already sets the bad ones apart."""
    change = cause.lead
    if change.fails and change.kind in (Kind.ERRORS, Kind.SILENT):
        return _advise_failure(split, change)
    if change.kind is Kind.CALLS:
        what = "skips this call" if change.stops else "makes these calls"
        advice = f"compare the two example traces, and find the change by which it {what}"
        return "" if is_set_apart else advice
    if change.kind is Kind.OWN_TIME:
        return _advise_time(split, cause, is_set_apart=is_set_apart)
    if change.is_off_path and change.is_growing:
        return "messages arrive faster than it works, so add consumers or slow the senders down"
    return _BY_KIND[change.kind]


def _advise_failure(split: Split, change: Change) -> str:
    message = read_message(split.scene, change.rows)
    account = find_account(split.scene, change.rows)
    is_of_call = account and (change.waits or account.call.timed_out)
    flag = find_flag(split.scene, change.rows)
    return (
        advise_on_flag(flag, has_timed_out=bool(account and account.call.timed_out))
        or (account.advise_on_cause(message) if account and is_of_call else "")
        or advise_by_message(message)
        or _BY_KIND.get(change.kind, "read the status and the logs of the bad example's span")
    )


def _advise_time(split: Split, cause: Cause, *, is_set_apart: bool) -> str:
    scene, change, operation = split.scene, cause.lead, cause.lead.operation
    slow = [each for each in cause.changes if each.kind is Kind.OWN_TIME]
    added_ns = [float(each.excess_ns.sum()) for each in slow if each.operation == operation]
    is_broad = operation < 0 or sum(added_ns) < _OWN_SHARE * sum(c.excess_ns.sum() for c in slow)
    if is_broad and _has_siblings(split, change):
        return "only this instance is slow, so take it out, and check its CPU limit and its host"
    if change.is_growing:
        return "look for something that accumulates: a leak, or a table, list or cache that grows"
    if is_broad:
        return "many of its operations are slower, so check its CPU, its memory and its host"
    is_steady = change.rows.size >= _STEADY_SHARE * split.divide(change.peers)[1].size
    if is_set_apart and not is_steady:
        return ""
    if (query := scene.operations.read_query(operation)) and query.tables:
        if is_steady:
            return f"read its query plan; {query.tables[0]} may lack an index, or have grown"
        return "only some runs of this statement are slow, so compare their parameters and rows"
    if system := scene.operations.systems[operation]:
        return f"{system} has no spans here, so check it there, and give this call a timeout"
    if is_steady:
        return "the time is in its own code or in a call without a span, so profile it"
    return "only some of its requests are slow, so compare their input, and profile one"


def _has_siblings(split: Split, change: Change) -> bool:
    """Whether it concerns one instance, and others of its service work in the same period."""
    scene = split.scene
    is_own = split.is_compared & (split.side == DURING) & (scene.service == change.service)
    return change.instance >= 0 and bool((scene.instance[is_own] != change.instance).any())
