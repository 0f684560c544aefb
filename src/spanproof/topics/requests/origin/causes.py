"""Decides which errors make one finding, how much they harm, whom to blame, and what to advise.

    origin    errors of one operation that are alike, with no error below them (search.py)
    cause     origins with one key: the callee that was not reached, or else the service,
              the callee or operation, and the message
    cluster   the causes of one finding, with their echoes
    harm      FAILURE if a request fails; else HYGIENE for an error that is handled, or MINOR for
              one that is expected (outcomes.py). The worse a `Harm` is, the lower its value
    worst     of an origin, its earliest error with the worst harm; of origins, the one that has it
    receiver  the service that received a request, the kind of that span, and whether it is a root
    echo      a cause that only repeats the failed calls of another one, or whose calls fail at once
              because those have used up their deadline
    account   what the spans show of a typical failed call (calls/accounts.py)

Read `find_clusters` first, and then `assess`. describing.py puts their results into words.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from enum import Enum, auto
from itertools import chain, dropwhile, islice
from typing import Final, NamedTuple

from spanproof.calls.accounts import Account
from spanproof.calls.database_errors import is_of_database, is_pool_error
from spanproof.calls.proxies import advise_on_flag, find_usual_flag
from spanproof.calls.reasons import (
    TIMEOUT,
    alike,
    is_address,
    without_files,
    without_numbers,
    without_particulars,
)
from spanproof.calls.stack_traces import Frame, find_stack_in, list_application_frames
from spanproof.findings import Harm
from spanproof.findings.harm import Impact
from spanproof.topics.requests.origin.impacts import (
    count_milder,
    find_worst,
    find_worst_harm,
    measure_impact,
)
from spanproof.topics.requests.origin.search import Crash, Failure, Origin
from spanproof.topics.requests.origin.signs import OF_CONSUMERS, Sign
from spanproof.topics.requests.wording import (
    name_deadlocks,
    name_errors,
    name_late_calls,
    name_pool_errors,
    name_timeout,
)
from spanproof.vocabulary.thresholds import FindOwnFile, Thresholds

_FRAMES_MAX: Final = 40
_READ_MAX: Final = 1000  # characters of a message that are searched for a timeout
_STATUS_MAX: Final = 120  # characters of a message that decide whether it is only a status
_STATUS_ONLY: Final = re.compile(
    r"(?i)\W*+(?>(?:(?:HTTP|g?RPC status|status|code|error|internal server|exception|\d++)\W*+)*)"
)

Cause = list[Origin]  # in the order in which they began


class Cluster(NamedTuple):
    """What one finding stands for. Its message and its count are about `causes` alone."""

    causes: list[Cause]
    echoes: list[Cause]


class Advice(Enum):
    """What the advice is based on."""

    PROXY = auto()  # Envoy says why it answered by itself (calls/proxies.py)
    EMPTY_POOL = auto()  # the request that waited is not at fault
    SIGN = auto()  # what shows a failure that has no status (signs.py)
    ACCOUNT = auto()  # the spans of the call, such as its limit and the callee's time
    UNREACHED_CALLEE = auto()  # check that it runs
    OWN_LINE = auto()  # fix or handle the error there
    MESSAGE = auto()  # what the words of the error suggest, if anything
    STACK_TRACE = auto()  # read it, although it shows only libraries
    NOTHING = auto()  # the general advice of the code applies


class Assessment(NamedTuple):
    """All that is decided about some origins."""

    worst: Origin  # its span is the example
    harm: Harm
    impact: Impact
    n_milder: int  # errors that do less harm than the worst
    crash: Crash | None  # None unless the finding reads as a crash
    account: Account | None  # None unless at least half of the errors belong to a call
    callee: str  # as the failed spans name it, or ""
    blamed: str  # the callee at fault, or "" if the service itself is
    frames: tuple[Frame, ...]  # of the application in the worst's stack trace, innermost first
    flags: Counter[str]  # the errors by the response flag of Envoy that explains them
    flag: str  # the usual one, or ""
    advice: Advice


# Which errors are one finding


def find_clusters(origins: Iterable[Origin]) -> list[Cluster]:
    """Return a cluster for each finding: first that whose causes have most errors, then by time."""
    groups = sorted(_join_operations(_group_causes(origins)), key=_count_errors, reverse=True)
    clusters: list[Cluster] = []
    by_sign: dict[Hashable, Cluster] = {}  # those of failed calls
    by_key: dict[Hashable, Cluster] = {}  # of each origin in it
    for causes in sorted(groups, key=are_expired):  # the calls that had waited come first
        if first := _find_waiting_cluster(causes, by_key):
            first.echoes.extend(causes)
            continue
        signs = _list_signs(causes)
        cluster = Cluster(causes, [])
        if _find_first_failure(causes).callee:
            # Failed calls are never an echo, but the groups after them may be theirs.
            for sign in signs:
                by_sign.setdefault(sign, cluster)
        elif repeated := [by_sign[sign] for sign in signs if sign in by_sign]:
            repeated[0].echoes.extend(causes)
            continue
        clusters.append(cluster)
        by_key.update((origin.key, cluster) for origin in chain(*causes))
    return clusters


def are_expired(causes: list[Cause]) -> bool:
    """Return whether all their calls fail at once, after an earlier call has waited in vain."""
    return all(origin.after for origin in chain(*causes))


def _find_waiting_cluster(causes: list[Cause], by_key: dict[Hashable, Cluster]) -> Cluster | None:
    """Return the cluster of the calls that had waited, if these causes are expired calls."""
    if not are_expired(causes):
        return None
    origins = [*chain(*causes)]
    for key in sorted(waited.key for origin in origins for waited in origin.after):
        cluster = by_key.get(key)
        # No harm may hide in a finding of a milder one.
        if cluster and find_worst_harm([*chain(*cluster.causes)]) <= find_worst_harm(origins):
            return cluster
    return None


def _group_causes(origins: Iterable[Origin]) -> list[Cause]:
    """Return the causes, in the order in which they began."""
    causes: dict[tuple[str, ...], Cause] = {}
    for origin in sorted(origins, key=lambda origin: origin.earliest):
        key = _make_key(origin.failure, _mask(origin.failure.message))
        causes.setdefault(key, []).append(origin)
    return list(causes.values())


def _make_key(failure: Failure, masked_message: str) -> tuple[str, ...]:
    """Return what the errors of one cause share."""
    callee = alike(failure.callee)  # one spelling for `cart-service` and `shop.CartService`
    # `reason` says why a call did not reach its callee. That is one fault, whoever called.
    if failure.reason and callee:
        return (callee,)
    return failure.service, callee or without_numbers(failure.operation), masked_message


def _mask(message: str) -> str:
    """Return the message without ids, times, paths and file names. Status codes stay."""
    return without_files(without_particulars(message))


def _join_operations(causes: list[Cause]) -> list[list[Cause]]:
    """Return the causes in groups: those that are one fault in several operations are together."""
    groups: dict[Hashable, list[Cause]] = {}
    for number, cause in enumerate(causes):
        key = _find_shared_key(cause[0]) or number  # without a shared key, it stays alone
        groups.setdefault(key, []).append(cause)
    return list(groups.values())


def _find_shared_key(origin: Origin) -> Hashable | None:
    """Return what an error shares with the same fault in other operations of its service."""
    failure = origin.failure
    if failure.callee:
        return None  # its key has the callee in place of the operation, so it is joined already
    message = _mask(failure.message)
    if frames := _list_frames(origin):
        # One line that raises one type is one fault, whatever follows "KeyError:".
        error_type, _colon, _details = message.partition(":")
        return failure.service, frames[0], error_type
    if is_status_only(failure.message):
        return None  # unrelated faults say "HTTP 500" too
    return failure.service, message


def is_status_only(message: str) -> bool:
    """Return whether a message is empty, or says no more than "HTTP 500" or "error"."""
    return bool(_STATUS_ONLY.fullmatch(message[:_STATUS_MAX]))


def _list_signs(causes: list[Cause]) -> list[Hashable]:
    """Return the signs by which an echo and the failed calls that it repeats are matched.

    One equal sign is enough. Each has the harm, so that no harm hides in a finding of another.
    """
    origins, failure = [*chain(*causes)], _find_first_failure(causes)
    harm = find_worst_harm(origins)
    signs: list[Hashable] = []
    # A span beside the call passes its message on. A mere status could come from anywhere.
    if not is_status_only(failure.message):
        signs.append((harm, failure.service, without_particulars(failure.message)))
    # A caller gives up a call, and the callee fails because of that. Both are in that one call.
    account = _find_account(origins)
    if account and account.call.gave_up:
        called_operation = account.call.path[-1]
        signs.append((harm, account.call.caller, called_operation))
    return signs


def _find_first_failure(causes: list[Cause]) -> Failure:
    return causes[0][0].failure


def _count_errors(causes: list[Cause]) -> int:
    return sum(origin.n_spans for origin in chain(*causes))


def _find_account(origins: list[Origin]) -> Account | None:
    return Account.of(call for origin in origins for call in origin.calls)


# What is said about them


def assess(origins: list[Origin], limits: Thresholds) -> Assessment:
    """Return the decisions about these origins, which are in the order in which they began."""
    worst, account, callee = find_worst(origins), _find_account(origins), _choose_callee(origins)
    frames = _list_frames(worst, limits.find_own_file)
    flags = sum((origin.flags for origin in origins), Counter[str]())
    flag = find_usual_flag(flags, _count_errors([origins]))
    return Assessment(
        worst=worst,
        harm=worst.worst.harm,
        impact=measure_impact(origins, limits),
        n_milder=count_milder(origins, worst.worst.harm),
        crash=_find_crash(origins),
        account=account,
        callee=callee,
        blamed=_choose_blamed(callee, account),
        frames=frames,
        flags=flags,
        flag=flag,
        advice=_choose_advice(worst, callee, account, flag, has_own_line=bool(frames)),
    )


def _find_crash(origins: list[Origin]) -> Crash | None:
    """Return the worst error's route and status, if the finding reads as a crash."""
    worst = find_worst(origins)
    if worst.worst.harm is not Harm.FAILURE:
        return None  # a caller handles the 500, or it is expected
    if len({origin.failure.service for origin in origins}) > 1:
        return None  # a crash belongs to one service; these only share a callee that is down
    if not all(origin.crash for origin in origins):
        return None  # its count would include errors that are no crashes
    return worst.crash


def _choose_callee(origins: list[Origin]) -> str:
    """Return one spelling of the callee. A host's name says more than an interface's."""
    names = [origin.failure.callee for origin in origins]
    hosts = [name for name in names if name == name.lower()]  # not `shop.CartService`
    return (hosts or names)[0]


def find_late_callee(account: Account | None) -> str:
    """Return the callee for which the calls wait until they time out, or ""."""
    return account.call.callee if account and account.call.timed_out else ""


def _choose_blamed(callee: str, account: Account | None) -> str:
    """Return the callee at fault. In a timeout, the account may know it better than the error."""
    late_callee = find_late_callee(account)
    has_own_span = account is not None and account.call.callee_ns >= 0  # −1 without one
    if late_callee and has_own_span:
        return late_callee  # the service that did the work, whichever name the call used
    return callee or late_callee  # a span that times out around a call names no callee itself


def _list_frames(origin: Origin, find_own_file: FindOwnFile | None = None) -> tuple[Frame, ...]:
    """Return the application's frames, from the first that is no funnel if there is one."""
    stack_trace = origin.stack_trace or find_stack_in(origin.failure.message)
    frames = [*islice(list_application_frames(stack_trace, find_own_file), 2 * _FRAMES_MAX)]
    own = [*dropwhile(lambda frame: frame[:2] in origin.funnels, frames)]
    return tuple((own or frames)[:_FRAMES_MAX])


def _choose_advice(
    worst: Origin, callee: str, account: Account | None, flag: str, *, has_own_line: bool
) -> Advice:
    """Return the best evidence for advice: a call's spans, a line of code, or the message."""
    if advise_on_flag(flag, has_timed_out=bool(account and account.call.timed_out)):
        return Advice.PROXY
    if _lacks_connection(worst) and not is_of_database(worst.failure.message, worst.stack_trace):
        return Advice.EMPTY_POOL
    if worst.clues.sign in (Sign.NO_STATUS, Sign.OUTLIVING):
        return Advice.SIGN  # neither the callee nor the line that fails is at fault
    if account and _has_advice(account, callee, worst.failure.message):
        return Advice.ACCOUNT
    if callee and worst.failure.reason:
        return Advice.UNREACHED_CALLEE
    if worst.clues.sign in OF_CONSUMERS and not callee:
        return Advice.SIGN  # it is handled already, and that is how the message is lost
    if has_own_line:
        return Advice.OWN_LINE
    if callee:
        return Advice.MESSAGE
    if worst.clues.sign is not Sign.NONE:
        return Advice.SIGN
    return Advice.STACK_TRACE if worst.stack_trace else Advice.NOTHING


def _lacks_connection(origin: Origin) -> bool:
    """The texts are read again, since they may come from a log record."""
    return origin.lacks_connection or is_pool_error(origin.failure.message, origin.stack_trace)


def _has_advice(account: Account, callee: str, message: str) -> bool:
    """Return whether the spans of the call say more than the message.

    They do for every timeout, and for a connection that fails although the callee got the call.
    """
    if account.call.timed_out:
        return True
    if not callee:
        return False  # an error that a callee raises itself is about its code, whatever its words
    return bool(account.advise_on_cause(message))


# How the finding is recognised


def identify(failure: Failure) -> str:
    """Return the name by which a baseline knows this cause in a later run."""
    message = failure.message
    if is_address(failure.callee):
        # Addresses are given out anew with every deployment: then the caller is what stays.
        failure, message = failure._replace(callee=""), failure.reason or message
    return " ".join(_make_key(failure, without_particulars(message)))


def name_operations(origins: list[Origin], assessment: Assessment) -> Iterator[tuple[str, ...]]:
    """Yield the names by which findings of other rules are known as its cause, or as its effect."""
    account = assessment.account
    timed_out = account is not None and account.call.timed_out
    # Requests fail because calls lose their time outside the callee's span, as in a queue.
    if account and timed_out and account.is_delayed and assessment.harm is Harm.FAILURE:
        yield name_late_calls(account.call.caller, *account.call.path[-1])
    for origin in origins:
        yield from _name_errors(origin)
        # A timeout that its request survives may be what another rule reports as lost time.
        is_timeout = timed_out or _is_timeout(origin)
        if is_timeout and assessment.harm is Harm.HYGIENE:
            yield name_timeout(origin.failure.service, origin.failure.operation, assessment.blamed)


def _is_timeout(origin: Origin) -> bool:
    """Return whether its calls end without an answer, or its message speaks of a timeout."""
    return origin.is_unanswered or bool(TIMEOUT.search(origin.failure.message[:_READ_MAX]))


def _name_errors(origin: Origin) -> Iterator[tuple[str, ...]]:
    """Yield the names of its spans, of the jobs that they fail, and of its kind of error."""
    service = origin.failure.service
    for span_name in (origin.failure.operation, *origin.entries):
        yield name_errors(service, span_name)
    if origin.is_deadlock:
        yield name_deadlocks(service)
    if _lacks_connection(origin):
        yield name_pool_errors(service)
