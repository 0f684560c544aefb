"""What became of an error: it failed its request, it was handled, or it was expected.

    SERVER GET /cart    ━━━━━━━━ 500      ━━━━━━━━ 200      ━━━━━━━━ 404
      CLIENT GET /item    ━━━━━ ✗           ━━━━━ ✗           ━━━━━ 404
                        fails             handled           expected

The *root* of a span is the highest span that waited for it. Queued work is its own root.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from enum import IntEnum
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_among, is_in
from spanproof.calls.costs import are_long_polls
from spanproof.calls.database_errors import INTEGRITY, are_errors_of
from spanproof.calls.endings import are_hedged
from spanproof.calls.errors import RPC_CANCELLED, RPC_UNAVAILABLE
from spanproof.calls.forests import find_tops
from spanproof.calls.leaks import are_leaked
from spanproof.calls.reasons import CANCELLED, EXPECTED, TIMEOUT, reason_of
from spanproof.calls.requests import Requests
from spanproof.calls.retries import are_recovered
from spanproof.calls.transactions import Act, find_control
from spanproof.findings import Harm
from spanproof.table.facts import parent_cycles
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.identity import MISSING
from spanproof.table.texts import Texts
from spanproof.topics.requests.origin.signs import Sign, Signs
from spanproof.vocabulary.habits import CONNECTS, KEEP_ALIVE, PROBE
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

_PARAMETER: Final = re.compile("[{<:]")
_SERVING: Final = (SpanKind.SERVER, SpanKind.CONSUMER)
_OVERLOAD: Final = (408, 429)  # client errors for which the server may be to blame
_RPC_REFUSALS: Final = ("3", "5", "6")  # INVALID_ARGUMENT, NOT_FOUND and ALREADY_EXISTS
_REFUSAL: Final = re.compile(
    r"\b(?:NOT_FOUND|INVALID_ARGUMENT|ALREADY_EXISTS)\b"
    r"|\bcode = (?:NotFound|InvalidArgument|AlreadyExists)\b"
)
_EXPECTED_STATUSES: Final = (404, 409, 410, 412, 416)
_EXPECTED_OF_RPC: Final = ("5", "6")
_CLIENT_LEFT: Final = re.compile(
    r"(?i)broken ?pipe|\bEPIPE\b|ClientAbortException|client ?(?:has )?disconnect"
)
_OPEN_MIN_NS: Final = 100 * MS  # a stream that ends sooner was refused


class Outcome(IntEnum):
    """What became of an error. The first that fits counts."""

    HEALTH_CHECK = 0  # its request is one
    REFUSED = 1  # the request was wrong, and no server failed because of that
    CANCELLED_POLL = 2
    IN_DOUBT = 3  # a request only lacks its status, or a consumer logs an ERROR without exception
    LOST_WORK = 4  # the end of its request always cancels it
    FAILS_ROOT = 5
    UNKNOWN = 6  # the span of its request is missing
    CANCELLED_WORK = 7  # in a request that succeeds
    STAYS_INSIDE = 8  # an INTERNAL span, in a request that succeeds
    HANDLED = 9
    CONSTANT = 10  # minor, but nearly every request has it; constant.py decides that
    AT_START = 11  # of a server, outside any request; phases.py decides that
    AT_END = 12  # likewise
    OF_TEST = 13  # it comes before all others: tests provoke errors, and judge them themselves
    RETRIED = 14  # it comes before FAILS_ROOT: a later attempt succeeds

    @property
    def harm(self) -> Harm:
        if self in (Outcome.FAILS_ROOT, Outcome.LOST_WORK):
            return Harm.FAILURE
        if self in (Outcome.IN_DOUBT, Outcome.UNKNOWN, Outcome.HANDLED, Outcome.CONSTANT):
            return Harm.HYGIENE
        return Harm.MINOR


class Outcomes(NamedTuple):
    """By origin. Each failed root counts for its first origin, which has it as `failed_root`.

    An error `is_hidden` if it is minor only as long as it is not the rule. Its `sign` is its own,
    or else that by which its request or its root is known to have failed.
    """

    outcome: Int64  # an `Outcome`
    harm: Int64
    is_lone_call: Mask
    failed_root: Int32
    counted: Int32  # the span whose request it counts for: that root, its attempt, or itself
    is_hidden: Mask
    sign: Signs


def find_outcomes(
    requests: Requests, failed: Mask, signs: Signs, rows: Int32, message: Texts
) -> Outcomes:
    """Of these origins with their messages, among the `failed` spans."""
    waiting = _find_waiting(requests)
    top = find_tops(waiting)[0][rows]
    root, entry = requests.wrapped[top], requests.wrapped[requests.entry[rows]]
    sign = signs[rows]
    for above in (requests.entry[rows], top):
        sign = np.where((sign == Sign.NONE) & failed[above], signs[above], sign)
    has_failed = failed[top] | failed[root]
    has_failed &= ~requests.attributes.name.take(root).matches(CONNECTS.search)
    is_cancelled = message.matches(CANCELLED.search)
    is_cancelled |= requests.attributes.read_rpc_statuses(rows).matches(RPC_CANCELLED.__eq__)
    is_cancelled |= _have_lost_clients(requests, rows, message)
    is_call = requests.kind[rows] == SpanKind.CLIENT
    is_cancelled[is_call] |= are_hedged(requests, rows[is_call])
    is_refused = _are_refusals(requests, rows) | (is_call & message.matches(_REFUSAL.search))
    # A 401 does not excuse a call that found the login service dead.
    is_unanswered = message.matches(lambda text: reason_of(text) or TIMEOUT.search(text))
    is_unanswered |= ~requests.attributes.failed[rows]  # a timeout that no span reports
    is_unanswered |= requests.attributes.http_status[rows] > 0
    is_refused |= _are_refusals(requests, entry) & ~(is_call & is_unanswered)
    is_refused &= ~_fail_servers(requests, waiting, failed, _are_refusals)[rows]
    is_probe, is_poll = _are_probes(requests, root), np.zeros(rows.size, np.bool_)
    if is_cancelled.any():
        for spans in (rows, entry, root):
            is_poll[is_cancelled] |= are_long_polls(requests, spans[is_cancelled])
        is_poll &= ~_fail_servers(requests, waiting, failed, are_long_polls)[rows]
    is_inner = (requests.kind[rows] == SpanKind.INTERNAL) & ~failed[entry]
    is_cut = (requests.identity.parent[top] == MISSING) & ~is_among(requests.kind[top], _SERVING)
    is_of_test = requests.in_tests[rows]
    is_recovered = are_recovered(requests, failed)
    # A root that fails all the same has no other origin, unless it is a job that runs again.
    attempt = _find_marked(waiting, is_recovered)[rows]
    is_retried = is_recovered[attempt] & (~has_failed | is_recovered[top])
    fits = {
        Outcome.OF_TEST: is_of_test,
        Outcome.HEALTH_CHECK: is_probe,
        Outcome.REFUSED: is_refused,
        Outcome.CANCELLED_POLL: is_poll,
        Outcome.IN_DOUBT: is_among(sign, (Sign.NO_STATUS, Sign.LOGS_TEXT)),
        Outcome.LOST_WORK: sign == Sign.OUTLIVING,
        Outcome.RETRIED: is_retried,
        Outcome.FAILS_ROOT: has_failed,
        Outcome.UNKNOWN: is_cut,
        Outcome.CANCELLED_WORK: is_cancelled,
        Outcome.STAYS_INSIDE: is_inner,
    }
    outcome = np.select([*fits.values()], [*map(int, fits)], int(Outcome.HANDLED))
    harm = np.array([kind.harm for kind in Outcome])[outcome]
    failing = rows_where(harm == Harm.FAILURE)
    failing = failing[np.lexsort((requests.tiebreak[rows[failing]], requests.start[rows[failing]]))]
    firsts = Groups.by(failing, root[failing]).first
    failed_root = np.full(rows.size, -1, np.int32)
    failed_root[firsts] = root[firsts]
    is_hidden = (harm == Harm.MINOR) & ~(is_probe | is_poll | has_failed | is_of_test)
    is_hidden &= ~_are_refusals(requests, root) & (~is_cancelled | message.matches(TIMEOUT.search))
    if is_hidden.any():
        is_hidden[is_hidden] = ~_are_expected(
            requests, rows[is_hidden], message.take(rows_where(is_hidden))
        )
    is_hidden |= (
        outcome == Outcome.RETRIED
    ) & ~is_cancelled  # unless the first attempt never works
    counted = np.select([failed_root >= 0, outcome == Outcome.RETRIED], [root, attempt], rows)
    return Outcomes(outcome, harm, (root == rows) & is_call, failed_root, counted, is_hidden, sign)


def _have_lost_clients(requests: Requests, rows: Int32, message: Texts) -> Mask:
    """Which of these origins only end a stream that was open, and whose client has left."""
    attributes, entry = requests.attributes, requests.entry[rows]
    was_open = (requests.kind[entry] == SpanKind.SERVER) & (
        requests.duration[entry] >= _OPEN_MIN_NS
    )
    says_so = message.matches(_CLIENT_LEFT.search) & ~requests.is_call[rows]
    is_keep_alive = attributes.name.take(rows).matches(KEEP_ALIVE.search) & (rows == entry)
    is_keep_alive &= attributes.read_rpc_statuses(rows).matches(RPC_UNAVAILABLE.__eq__)
    is_keep_alive &= ~message.matches(lambda text: reason_of(text) or TIMEOUT.search(text))
    has_left = was_open & (says_so | is_keep_alive)
    has_left[has_left] = are_long_polls(requests, entry[has_left])
    return np.asarray(has_left)


def _are_expected(requests: Requests, rows: Int32, message: Texts) -> Mask:
    """Errors that are answers, such as "not found", or a challenge that another call then meets."""
    attributes, is_expected = requests.attributes, message.matches(EXPECTED.search)
    for spans in (rows, requests.entry[rows]):
        is_expected |= is_among(attributes.http_status[spans], _EXPECTED_STATUSES)
        is_expected |= attributes.read_rpc_statuses(spans).matches(_EXPECTED_OF_RPC.__contains__)
    good = rows_where(requests.is_call & (attributes.http_status // 100 == 2))
    asked, answered = (
        hash_columns(requests.entry[own], attributes.url.codes[own]) for own in (rows, good)
    )
    return np.asarray(is_expected | (attributes.url.present[rows] & is_in(asked, answered)))


def are_handled_violations(requests: Requests, failed: Mask, rows: Int32) -> Mask:
    """Which of these origins violate a constraint, in a request that goes on or answers with 4xx.

    To insert a row and catch that error is the right way to avoid a duplicate.
    """
    if not (is_violation := are_errors_of(INTEGRITY, requests, rows)).any():
        return is_violation
    waiting, entry = _find_waiting(requests), requests.entry[rows]
    top = find_tops(waiting)[0][rows]
    has_failed = _fail_servers(requests, waiting, failed, _are_refusals)[rows]
    has_failed |= failed[top] & ~_are_refusals(requests, top)
    is_answered = is_among(requests.kind[entry], _SERVING)
    is_answered &= requests.start[rows] <= requests.end[entry]
    # The span of a script need not show its crash, so there it takes a later query.
    queries = rows_where(requests.attributes.is_database & requests.is_call & ~failed)
    queries = queries[is_among(find_control(requests, queries), (Act.NONE, Act.COMMIT))]
    last_start = np.zeros(len(requests), np.int64)
    np.maximum.at(last_start, requests.entry[queries], requests.start[queries])
    goes_on = last_start[entry] > requests.start[rows]
    return np.asarray(is_violation & ~has_failed & (is_answered | goes_on))


def _find_waiting(requests: Requests) -> Int32:
    """The parent, unless it only scheduled the span, or its context has leaked into it."""
    parent = requests.identity.parent
    is_queued = (requests.scheduler >= 0) | (requests.kind == SpanKind.CONSUMER)
    is_cut = is_queued | requests.remember(are_leaked) | (parent_cycles(parent)[0] >= 0)
    return np.where((parent < 0) | is_cut, np.int32(-1), parent)


def _are_refusals(requests: Requests, rows: Int32) -> Mask:
    """Answers that say that the request itself was wrong."""
    status = requests.attributes.http_status[rows]
    by_http = (status >= 400) & (status < 500) & ~is_among(status, _OVERLOAD)
    return by_http | requests.attributes.read_rpc_statuses(rows).matches(_RPC_REFUSALS.__contains__)


def _are_probes(requests: Requests, rows: Int32) -> Mask:
    """By their route or path, and without one by their name."""
    attributes = requests.attributes
    route, path = attributes.route.take(rows), attributes.read_paths(rows)
    by_name = attributes.name.take(rows).matches(PROBE.search) & ~route.present & ~path.present
    is_read = ~attributes.method.take(rows).matches(
        lambda verb: verb.upper() not in ("GET", "HEAD")
    )
    by_path = route.matches(PROBE.search) | (
        path.matches(PROBE.search) & ~route.matches(_PARAMETER.search)
    )
    return by_name | (by_path & is_read) | attributes.rpc_service.take(rows).matches(PROBE.search)


def _fail_servers(
    requests: Requests, waiting: Int32, failed: Mask, excuse: Callable[[Requests, Int32], Mask]
) -> Mask:
    """bool[n]: the spans at or below a server or consumer that failed without that excuse."""
    rows = rows_where(failed & is_among(requests.kind, _SERVING))
    is_broken = np.zeros(waiting.size, np.bool_)
    is_broken[rows[~excuse(requests, rows)]] = True
    return is_broken[_find_marked(waiting, is_broken)]


def _find_marked(waiting: Int32, marked: Mask) -> Int32:
    """By row: the nearest marked span at or above it, or else its root."""
    return find_tops(np.where(marked, np.int32(-1), waiting))[0]
