"""What Envoy's response flags say about failed spans (vocabulary/envoy.py).

CLIENT GET           429 ✗              the application's span has the flag of the answer
└ CLIENT envoy       429   RL

SERVER envoy         502 ✗              so has a request that fails after its last call was refused
└ CLIENT envoy       404   NR

CLIENT envoy         504 ✗ UT           the client that left is a proxy, and it says why
└ SERVER envoy         0 ✗ DC
"""

from __future__ import annotations

from collections import Counter
from typing import Final

import numpy as np

from spanproof.arrays import Integers, Mask
from spanproof.calls.requests import Requests
from spanproof.table.grouping import rows_where
from spanproof.vocabulary.envoy import CLIENT_LEFT, FAMILY_OF, RESPONSE_FLAGS
from spanproof.vocabulary.otlp import SpanKind

_FLAGS: Final = ("", *FAMILY_OF)  # a flag's number is its place here
_HOPS_MAX: Final = 4  # two proxies, each with a span for either side


def count_flags(requests: Requests, rows: Integers) -> Counter[str]:
    """Count these failed spans by the flag that explains them. Those without one are left out."""
    if requests.attributes.texts(RESPONSE_FLAGS).is_absent:
        return Counter()
    numbers = requests.remember(_find_flags)[rows]
    return Counter(_FLAGS[number] for number in numbers[numbers > 0].tolist())


def _find_flags(requests: Requests) -> Integers:
    """By row: the number of the flag that explains the span's outcome, or 0."""
    attributes, parent = requests.attributes, requests.parent
    flag = attributes.texts(RESPONSE_FLAGS).evaluate(_choose_flag).astype(np.int8)
    children = rows_where(parent >= 0)
    above, status = parent[children], attributes.http_status
    is_passed_on = (status[children] >= 400) & (status[children] == status[above])
    is_passed_on |= _are_last_refusals(requests, children)
    left = [_FLAGS.index(one) for one in CLIENT_LEFT.flags]
    for _ in range(_HOPS_MAX):
        rises = is_passed_on & (flag[above] == 0) & (flag[children] > 0)
        flag[above[rises]] = flag[children[rises]]
        sinks = np.isin(flag[children], left) & (flag[above] > 0)
        flag[children[sinks]] = flag[above[sinks]]
    return flag


def _are_last_refusals(requests: Requests, children: Integers) -> Mask:
    """Whether each is answered with 4xx, and is the last that a request does before it fails."""
    above, status = requests.parent[children], requests.attributes.http_status
    last_end = np.zeros_like(requests.end)
    np.maximum.at(last_end, above, requests.end[children])
    with_events = requests.identity.table.numbers("events", "parent_id")
    are_last: Mask = (status[children] // 100 == 4) & (requests.end[children] == last_end[above])
    are_last &= (requests.kind[above] == SpanKind.SERVER) & (status[above] >= 500)
    are_last &= ~np.isin(above, with_events)  # an exception of its own says more
    return are_last


def _choose_flag(text: str) -> int:
    """Extensions may add flags of their own, which are ignored."""
    given = {flag.strip() for flag in text.split(",")}
    return next((_FLAGS.index(flag) for flag in FAMILY_OF if flag in given), 0)


def find_usual_flag(flags: Counter[str], n_spans: int) -> str:
    """The most frequent flag, if at least half of the failed spans have any; else ""."""
    if not flags or 2 * flags.total() < n_spans:
        return ""
    return rank_flags(flags)[0]


def rank_flags(flags: Counter[str]) -> list[str]:
    return sorted(flags, key=lambda flag: (-flags[flag], _FLAGS.index(flag)))


def describe_flag(flag: str) -> str:
    return f"{FAMILY_OF[flag].cause} (response flag {flag})"


def advise_on_flag(flag: str, *, has_timed_out: bool) -> str:
    """Return "" without a flag, or if the account of a timeout or the error itself says more."""
    if not flag or (has_timed_out and FAMILY_OF[flag].is_timeout):
        return ""
    return FAMILY_OF[flag].advice
