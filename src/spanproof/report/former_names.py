"""Compares findings with a baseline that the first release of the probes wrote, ed165520.

Those probes named some requests, queries and errors otherwise, and saw less. Today's probes note
the difference on each span (`FormerSpan`). A finding is known if it would have had the names of an
entry then, so it matches no more loosely than in that release. The one exception is a message that
only the program's `__str__` can give: then the operation and the class of the error must be equal.

The second release, 34c29b81, differs less, so its keys can be listed (`identify_renamed`).
So can those that 7cdb52b9 gave to findings in tests, unless `n-plus-one-in-tests` was set.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from spanproof.findings.faults import NamedFinding, hash_names, identify
from spanproof.findings.spans import FormerSpan

_ORIGIN: Final = "status.origin"
_OF_THIRD_PROBES: Final = ("pattern.n_plus_one", 5)  # a revision that came with them
_OF_SMALL_FIXTURES: Final = ("pattern.n_plus_one", 6)
_RELATION: Final = re.compile(r" for \S+\.\S+(?= )")  # in the key of a loop in a test
_BARE_STATUS: Final = "HTTP 500"
# These were also found in a job, so they did not need the span of a request.
_OF_JOBS: Final = ("pattern.duplicate_query", "pattern.n_plus_one", "pattern.slow_query")
# The first probe for Node recorded no values, connections or blocked loops, and its spans of
# middleware covered all the time of a request.
_NEW_IN_NODE: Final = (
    "pattern.blocked_server",
    "pattern.call_in_transaction",
    "pattern.duplicate_query",
    "pattern.gap",
)
# In Node, the spans of the official instrumentations carried the errors. These are their names.
_MIDDLEWARE: Final = r"middleware - \S+"
_OF_NEST: Final = r"(?![A-Z]+ )[\w$.]+"  # a controller's method, and no HTTP method
_HANDLERS: Final = (_MIDDLEWARE, _OF_NEST, "request handler", r"graphql\.resolve \S+")
_QUERY: Final = r"(?![A-Z]+ /)\S+(?: \S+)?"  # "pg.query:SELECT shop", or knex's "first books"


def match_former_names(code: str, key: str, spans: Sequence[FormerSpan]) -> re.Pattern[str]:
    """Return a pattern for the names that a finding with this key and these spans had."""
    choices = _list_errors(key, spans[0]) if code == _ORIGIN else _list_keys(key, spans)
    return re.compile("|".join([re.escape(key), *choices]), re.DOTALL)


def is_before_third_probes(outdated: Mapping[str, int]) -> bool:
    """Whether a baseline is older than Node's jobs, and the names below a catch-all route."""
    code, revision = _OF_THIRD_PROBES
    return outdated.get(code, revision) < revision


def is_before_small_fixtures(outdated: Mapping[str, int]) -> bool:
    """Whether a baseline is older than the names and the jobs that tests have today."""
    code, revision = _OF_SMALL_FIXTURES
    return outdated.get(code, revision) < revision


def identify_renamed(finding: NamedFinding) -> list[str]:
    """Return the other identities that 34c29b81 or 7cdb52b9 may have given it."""
    key = _RELATION.sub("", finding.key) if finding.tests else finding.key
    keys = {key}
    for span in filter(None, (one.second for one in finding.former)):
        if finding.code != _ORIGIN:
            keys.update(*(_rename_request(key, *pair) for pair in span.requests))
            continue
        for now, former in span.operations:
            service, found, message = key.partition(f" {now} ")
            if found:
                keys.add(f"{service} {former} {span.error or message}")
    return sorted(hash_names(finding.code, one) for one in keys - {finding.key})


def list_renamed(findings: Iterable[NamedFinding]) -> dict[str, list[str]]:
    """Return the former identities of their series, by today's."""
    series = (one for finding in findings for one in finding.series or (finding,))
    return {identify(one): former for one in series if (former := identify_renamed(one))}


def find_renamed(
    former: Iterable[str], baseline: frozenset[str], outdated: Mapping[str, int], *, of_test: bool
) -> frozenset[str]:
    """Return those of these identities that a baseline has, if it is old enough to mean them."""
    is_old = is_before_small_fixtures if of_test else is_before_third_probes
    return baseline.intersection(former) if is_old(outdated) else frozenset()


def was_unseen_later(code: str, spans: Sequence[FormerSpan], outdated: Mapping[str, int]) -> bool:
    """As `was_unseen`, for the later probes that wrote a baseline with these revisions."""
    seconds = [one.second for one in spans if one.second]
    if is_before_small_fixtures(outdated) and any(one.is_in_new_job for one in seconds):
        return True
    if code in _OF_JOBS:
        return False  # the calls of a queue's job were seen, as those of a script
    return is_before_third_probes(outdated) and any(one.is_unseen for one in seconds)


def was_unseen(code: str, spans: Sequence[FormerSpan]) -> bool:
    """Whether the first probes did not record what it takes to make this finding."""
    if code in _NEW_IN_NODE and any(span.is_of_node for span in spans):
        return True
    return any(span.is_unseen and not (span.had_jobs and code in _OF_JOBS) for span in spans)


def had_same_harm(code: str, spans: Sequence[FormerSpan]) -> bool:
    """Whether the first probes saw what a finding does to its request, and so if it is minor."""
    return not any(span.had_jobs or (span.is_of_node and code == _ORIGIN) for span in spans)


def _list_keys(key: str, spans: Sequence[FormerSpan]) -> Iterator[str]:
    """A key has its request last, and may have it once more as its operation."""
    keys = {key}
    for now, former in {pair for span in spans for pair in span.calls}:
        keys |= {f"{one} ".replace(f" {now} ", f" {former} ", 1)[:-1] for one in keys}
    yield from map(re.escape, keys)
    for now, former in {pair for span in spans for pair in span.requests}:
        for one in keys:
            yield from map(re.escape, _rename_request(one, now, former))


def _rename_request(key: str, now: str, former: str) -> Iterator[str]:
    if key.endswith(f" {now}"):
        yield key.removesuffix(now) + former
    yield re.sub(f"(?<= ){re.escape(now)}(?![^ ])", _quote(former), key)


def _quote(replacement: str) -> str:
    return replacement.replace("\\", "\\\\")


def _list_errors(key: str, span: FormerSpan) -> Iterator[str]:
    """The key of an error is its service, its operation or callee, and its message."""
    for operation in span.operations:
        service, found, message = f"{key} ".partition(f" {operation} ")
        if found:
            for names, text in _pair_errors(span, operation, message.rstrip()):
                yield f"{re.escape(service)} (?:{'|'.join(names)}) {text}"
            return


def _pair_errors(
    span: FormerSpan, operation: str, message: str
) -> Iterator[tuple[Sequence[str], str]]:
    """Yield patterns for the operations and the message that an error may have had."""
    own, same = [*map(re.escape, (operation, *span.former_operations))], re.escape(message)
    yield own, same
    if not span.is_of_node:
        if span.error:  # its class
            yield own, f"{re.escape(span.error)}(?:[: ].*)?"
    elif span.is_call:
        if span.is_query:
            yield [_QUERY], same
    else:
        # Express 4 adds the route, without the prefix of its router.
        route = operation.partition(" ")[2]
        ends = {"/", *(route[at:] for at, letter in enumerate(route) if letter == "/")}
        yield [*_HANDLERS, *(re.escape(f"request handler - {end}") for end in sorted(ends))], same
        if span.error:  # the exception was not seen
            yield own, _BARE_STATUS
        if message == _BARE_STATUS and not route:  # the last middleware's exception is not seen
            yield [_MIDDLEWARE], ".*"
