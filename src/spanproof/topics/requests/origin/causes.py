"""Origins → findings: which errors have one cause, what they harm, and what to do."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import chain, islice
from operator import add
from typing import Any, Final

from spanproof.calls.accounts import Account, advise_by_message
from spanproof.calls.database_errors import is_pool_error
from spanproof.calls.reasons import (
    TIMEOUT,
    alike,
    is_address,
    without_files,
    without_numbers,
    without_particulars,
)
from spanproof.calls.stack_traces import (
    find_application_frame,
    find_cause,
    list_application_frames,
    without_stack_trace,
)
from spanproof.findings import Finding, Harm
from spanproof.findings.cases import add_cases
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.durations import plural, time_of_day
from spanproof.findings.frames import CodeFrame
from spanproof.findings.harm import RARE_CASES, Impact, Receiver, unite
from spanproof.findings.printable import abridge
from spanproof.findings.templates import CASES, Sums, Template
from spanproof.rules.tallies import join_series
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.origin.outcomes import CONSTANT, OUTCOMES, UNKNOWN
from spanproof.topics.requests.origin.search import (
    Failure,
    Origin,
    Origins,
)
from spanproof.topics.requests.origin.unanswered import NO_ANSWER
from spanproof.topics.requests.wording import (
    name_deadlocks,
    name_errors,
    name_late_calls,
    name_pool_errors,
    name_timeout,
)
from spanproof.vocabulary.thresholds import Thresholds

_MESSAGE_MAX: Final = 120
_SUMMARY_MAX: Final = 300
_FRAMES_MAX: Final = 40
_NAMED_MAX: Final = 3
_PLACE_MAX: Final = 100  # characters of a frame's file, and of its function
_METHOD: Final = re.compile(r"^[\w.]+/")
_APPENDIX: Final = re.compile(r" (?:\[SQL: |\(Background on this error).*")  # of SQLAlchemy
_STATUS_ONLY: Final = re.compile(
    r"(?i)\W*+(?>(?:(?:HTTP|g?RPC status|status|code|error|internal server|exception|\d++)\W*+)*)"
)
_GROUPS_MAX: Final = 20  # in the evidence

_Series = list[list[Origin]]  # the causes of one finding


def list_causes(found: Mapping[str, Origins], limits: Thresholds) -> Iterator[Finding]:
    """The most frequent first. A cause that several operations have is one finding."""
    causes: dict[tuple[str, ...], list[Origin]] = {}
    for one in sorted(found["origins"].values(), key=lambda one: one.earliest):
        causes.setdefault(_mask_files(_key(one.failure)), []).append(one)
    shared: dict[tuple[object, ...], list[list[Origin]]] = {}
    for key, cause in causes.items():
        shared.setdefault(_find_shared_key(cause[0]) or key, []).append(cause)
    for series, *echoes in _group_echoes(sorted(shared.values(), key=lambda own: -_count(own))):
        whole = sorted(chain(*series), key=lambda one: one.earliest)
        finding, others = _describe(whole, limits), [*chain(*echoes)]
        if others:
            every = [*whole, *chain(*others)]
            cases = add_cases(
                [*(one.cases for one in whole), *(o.cases.uncounted for o in chain(*others))]
            )
            finding = replace(finding, impact=_assess(every, limits)[0], cases=cases)
        if len(series) + len(others) > 1:
            each = [_describe(cause, limits) for cause in (*series, *others)]
            also = (f"With it, {one.message}" for one in each[len(series) :][:_NAMED_MAX])
            finding = join_series(finding, each, *also)
        yield finding


def _count(series: _Series) -> int:
    return sum(one.n_spans for one in chain(*series))


def _group_echoes(every: list[_Series]) -> list[list[_Series]]:
    """Each with the later ones that only repeat its failed calls, and name no callee themselves.

    Those are spans beside the call that pass its message on, and the callee's own errors in calls
    that were given up.
    """
    groups: list[list[_Series]] = []
    leads: dict[tuple[object, ...], list[_Series]] = {}
    for series in every:
        failure, harm = series[0][0].failure, min(one.worst[0] for one in chain(*series))
        signs: list[tuple[object, ...]] = []
        if not _STATUS_ONLY.fullmatch(failure.message[:_MESSAGE_MAX]):
            signs.append((harm, failure.service, without_particulars(failure.message)))
        account = Account.of(call for one in chain(*series) for call in one.calls)
        if account and account.call.gave_up:
            signs.append((harm, account.call.caller, account.call.path[-1]))
        if not failure.callee and (group := next(filter(None, map(leads.get, signs)), None)):
            group.append(series)
            continue
        groups.append([series])
        for sign in signs if failure.callee else ():
            leads.setdefault(sign, groups[-1])
    return groups


def _mask_files(key: tuple[str, ...]) -> tuple[str, ...]:
    return *key[:2], *map(without_files, key[2:])


def _find_shared_key(origin: Origin) -> tuple[object, ...]:
    """What an error that is no call's shares with those of other operations, if anything.

    That is the line that raised it and its type, or else a message that says more than a status.
    """
    service, _operation, callee, message, _reason = origin.failure
    if callee:
        return ()
    text = without_files(without_particulars(message))
    if frame := origin.stack_trace and find_application_frame(origin.stack_trace):
        kind, colon, _rest = text.partition(":")
        return service, frame, kind if colon else text
    return () if _STATUS_ONLY.fullmatch(message[:_MESSAGE_MAX]) else (service, None, text)


def _assess(cause: list[Origin], limits: Thresholds) -> tuple[Impact, list[str]]:
    """(the impact of the worst of its errors, sentences on what became of them)."""
    n_by_harm = unite((one.n_by_harm for one in cause), add)
    harm = Harm(min(n_by_harm))

    def select(
        counts: Counter[tuple[int, tuple[Receiver, str]]],
    ) -> dict[tuple[Receiver, str], int]:
        return {key: n for (kind, key), n in counts.items() if kind == harm != Harm.MINOR}

    # A failed request counts for one origin, but one that succeeds may have handled several.
    join = add if harm is Harm.FAILURE else max
    requests = unite((select(one.requests) for one in cause), join)
    entered = unite((select(one.entered) for one in cause), join)
    if harm is Harm.FAILURE:
        entered = Counter({key: n for key, n in requests.items() if key[0][2]}) or entered
    rare_below, n_others = 0, n_by_harm.total() - n_by_harm[harm]
    outcome = OUTCOMES[min(one.worst for one in cause)[3]]
    if harm is Harm.HYGIENE and outcome != UNKNOWN:
        rare_below = limits[RARE_CASES] + n_others
    elif harm is Harm.FAILURE and all(one.is_lone for one in cause):
        rare_below = min(2, limits[RARE_CASES]) + n_others
    details = [*filter(None, outcome[1:])]
    if n_others and harm is Harm.FAILURE:
        details.append(
            f"{n_others:,} of them {'are' if n_others > 1 else 'is'} handled or expected."
        )
    is_new = all(
        OUTCOMES[one.worst[3]] == CONSTANT or one.failure.message == NO_ANSWER
        for one in cause
        if one.worst[0] == harm
    )
    impact = Impact(
        harm,
        requests=tuple(sorted(requests.items())),
        entered=tuple(sorted(entered.items())),
        rare_below=rare_below,
        revision=2 if is_new else 1,
    )
    return impact, details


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


def _describe(cause: list[Origin], limits: Thresholds) -> Finding:
    """Of origins in the order in which they began."""
    first_ns, n = cause[0].earliest[0], sum(one.n_spans for one in cause)
    worst = min(cause, key=lambda one: one.worst)
    impact, outcome = _assess(cause, limits)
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
    noun, summary = "call" if callee or unreached else "span", _summarise(cause)

    routes = [*dict.fromkeys(one.crash[0] for one in cause if one.crash)]
    is_crash = impact.harm is Harm.FAILURE and len(callers) == 1 and all(o.crash for o in cause)

    def write_message(n: int) -> str:
        if is_crash and worst.crash:
            where = f"{callers[0]} · {_some(routes)}".removeprefix(" · ")
            how = (
                f" ({plural(n, 'failed call')} to {callee})"
                if callee
                else f" ({n:,} times)" * (n > 1)
            )
            return f"{where} crashed with status {worst.crash[1]}{how}: {summary}"
        message = f"{plural(n, noun)} {which} fail{'s' * (n == 1)}"
        if cause[0].is_timed:
            message += f"{' at' if n == 1 else ', the first at'} {time_of_day(first_ns)}"
        return f"{message}: {summary}" if summary else message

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
                "message": abridge(one.failure.message, 1000),
                "spans": one.n_spans,
            }
            for one in cause[:_GROUPS_MAX]
        ],
    }
    account, frames = Account.of(call for one in cause for call in one.calls), _list_frames(worst)
    details = [f"Called by {who}."] * (several and not is_crash)
    headline, target = f"{_some(routes)} crashes" * is_crash, callee
    if account:
        evidence["account"] = account.list_evidence()
        # The message of a crash has its route, which is the whole path if the call ends there.
        is_told = is_crash and bool(callee) and len(account.call.path) <= 2
        details += filter(
            None, [account.describe_path() * (not is_told), *account.list_sentences()]
        )
        if account.call.timed_out and account.call.callee:
            target = account.call.callee if account.call.callee_ns >= 0 or not callee else callee
            headline = headline or f"Calls to {target} time out"
    details += outcome
    if frames:
        path, line, function = frames[0].path, frames[0].line, frames[0].function
        evidence["frame"] = {"file": path, "line": line, "function": function}
        details.append(
            f"Raised at {_tail(path)}:{line}" + f" in {_tail(function)}" * bool(function)
        )
    elif worst.stack_trace and not target:
        details.append("No line of your code was found in its stack trace.")
    if (first := find_cause(worst.stack_trace)) and first.partition(": ")[2] not in summary:
        details.append(f"Caused by {abridge(first, _SUMMARY_MAX)}")
    database = account.call.database if account and is_address(target) else ""
    return Finding.of(
        CODES,
        "status.origin",
        write_message(n),
        worst.worst[2:3],
        evidence,
        details=tuple(details),
        advice=_advise(worst, callee, frames, account),
        subject=_identify(cause[0].released),
        identity=without_files(_identify(cause[0].failure)),
        headline=headline,
        is_crash=is_crash,
        source=frames[0].place if frames else None,
        frames=frames,
        template=Template(write_message(CASES), Sums(n), (-first_ns,)),
        cases=add_cases(one.cases for one in cause),
        impact=impact,
        operations=frozenset(_name_operations(cause, impact.harm, target, account)),
        place=f"calls to {database and f'{database} at '}{target}" if target else callers[0],
        brief=_write_brief(summary, _some(operations), account),
        calls=tuple(
            (caller, callee or target) for caller in callers if callee or target not in ("", caller)
        ),
    )


def _write_brief(summary: str, operations: str, account: Account | None) -> str:
    """The timeout, or else the message. A mere status needs the operation that gave it."""
    brief = abridge(_APPENDIX.sub("", summary), _MESSAGE_MAX)
    if _STATUS_ONLY.fullmatch(brief):
        source = account.call.path[-1].operation if account else operations
        brief = f"{brief} from {source}" if brief else f"{source} fails"
    if not account:
        return brief
    n = account.call.attempts
    return (account.describe_timeout() or brief) + f", with {n:,} attempts for each call" * (n > 1)


def _name_operations(
    cause: list[Origin], harm: Harm | None, callee: str, account: Account | None
) -> Iterator[tuple[str, ...]]:
    """Those by which the findings of other rules are known as its cause, or as its effect."""
    timed_out = account and account.call.timed_out
    if account and timed_out and account.is_delayed and harm is Harm.FAILURE:
        yield name_late_calls(account.call.caller, *account.call.path[-1])
    for one in cause:
        service, operation, _callee, message, _reason = one.failure
        yield from (name_errors(service, name) for name in (operation, *one.entries))
        if harm is Harm.HYGIENE and (timed_out or TIMEOUT.search(message[:1000])):
            yield name_timeout(service, operation, callee)
        if one.is_deadlock:
            yield name_deadlocks(service)
        if is_pool_error(message):
            yield name_pool_errors(service)


def _advise(
    worst: Origin, callee: str, frames: tuple[CodeFrame, ...], account: Account | None
) -> str:
    """From the best evidence: the spans of the call, a line of the application, or the message."""
    message = worst.failure.message
    # An error that a callee raises itself is about its own code, whatever its words.
    if account and (callee or account.call.timed_out) and (own := account.advise_on_cause(message)):
        advice = own
    elif callee and worst.failure.reason:
        advice = f"check that {callee} runs, and read its logs"
    elif frames:
        name = _tail(re.split(r"[/\\]", frames[0].path)[-1])
        advice = f"fix what causes this error, or handle it at {name}:{frames[0].line}"
    elif callee:
        advice = advise_by_message(message)
    else:
        advice = "read that stack trace, and check what your code gave to the library"
        advice *= bool(worst.stack_trace)
    if account and (more := account.advise_on_attempts()):
        return f"{advice or f'read the logs of {account.callee} at that time'}; {more}"
    return advice


def _list_frames(origin: Origin) -> tuple[CodeFrame, ...]:
    """The application's own, from the one that raised the error."""
    kind = re.match(r"[\w.]{1,60}(?=:|$)", without_stack_trace(origin.failure.message))
    error = kind[0] if kind else ""
    label = f"raises {error or 'the error'}"
    own = list_application_frames(origin.stack_trace) if origin.stack_trace else ()
    return tuple(
        CodeFrame(*frame, label="" if nth else label, is_caller=nth > 0, error="" if nth else error)
        for nth, frame in enumerate(islice(own, _FRAMES_MAX))
    )


def _identify(failure: Failure) -> str:
    """Addresses are given out anew with every deployment: then the caller is what stays."""
    if not is_address(failure.callee):
        return " ".join(_key(failure))
    return " ".join(_key(failure._replace(callee="", message=failure.reason or failure.message)))


def _summarise(cause: list[Origin]) -> str:
    """The message, if there is one and it is short; else the reasons in the order they came."""
    message = without_stack_trace(hide_credentials(cause[0].failure.message))
    reasons = [*dict.fromkeys(one.failure.reason for one in cause)]
    if reasons[0] and (len(message) > _MESSAGE_MAX // 2 or len(reasons) > 1):
        return ", then ".join(reasons)
    return abridge(" ".join(message.split()), _SUMMARY_MAX)


def _tail(name: str) -> str:
    return name if len(name) <= _PLACE_MAX else "…" + name[1 - _PLACE_MAX :]


def _some(names: list[str]) -> str:
    return ", ".join([*names[:_NAMED_MAX], "…"] if len(names) > _NAMED_MAX else names)
