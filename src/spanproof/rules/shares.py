"""Cases that are a finding only if they are usual among the spans of their kind.

The cases are tallied first. Only if there are any does a second pass count the other spans.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from operator import add

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.keys import Keys
from spanproof.calls.requests import Requests
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, keep_first, together
from spanproof.rules.searches import Across, Within
from spanproof.rules.tallies import Tally, merge_tallies
from spanproof.table.grouping import Groups
from spanproof.vocabulary.thresholds import Thresholds

Key = tuple[str, ...]
Count = Callable[[Recording, frozenset[Key]], Counter[Key]]
"""How many spans could be a case, by their example's `key`; at least for the given keys."""
IsUsual = Callable[[int, int, Thresholds], bool]
"""Is given the spans of a key's cases in all routes, and the key's count."""


def keep_usual(subject: str, find: Within, count: Count, *tests: IsUsual) -> Across:
    """A search whose result is the tally of `find`, with only the keys whose cases are usual.

    One of the tests must pass. The strictest comes first, and the place of the first one that
    passes becomes the total's `doubt`.
    """
    return Across(subject, partial(_search, find, count, tests))


def are_most(n_cases: int, n_all: int, _limits: Thresholds) -> bool:
    """Whether more than half are cases. Unlike a median, this adds up over parts."""
    return 2 * n_cases > n_all


def count_calls(requests: Requests, calls: Int32, keys: Keys) -> Counter[Key]:
    """By service and key, as `describe_outgoing` has them."""
    alike = Groups.by(np.arange(calls.size), requests.service.codes[calls], keys.number)
    counts = Counter[Key]()
    for at, n in zip(alike.first.tolist(), alike.sizes.tolist(), strict=True):
        counts[requests.service.at(calls[at]), keys.spell(at)] += n
    return counts


def _search(
    find: Within, count: Count, tests: Sequence[IsUsual]
) -> Steps[tuple[Tally, dict[str, int]]]:
    found = yield from collect(find, merge_tallies)
    n_cases = Counter[Key]()
    for total in found.values():
        n_cases[total.worst.key] += total.n_spans
    if not n_cases:
        return {}, {}
    wanted = partial(_count_wanted, count, frozenset(n_cases))
    n_all, limits = yield from together([collect(wanted, add), collect(_read_limits, keep_first)])
    usual = {}
    for name, total in found.items():
        passes = [test(n_cases[total.worst.key], n_all[total.worst.key], limits) for test in tests]
        if any(passes):
            usual[name] = total._replace(doubt=passes.index(True))
    return usual, {}


def _count_wanted(count: Count, wanted: frozenset[Key], part: Recording) -> Counter[Key]:
    return Counter({key: n for key, n in count(part, wanted).items() if key in wanted})


def _read_limits(part: Recording) -> Thresholds:
    return part.thresholds
