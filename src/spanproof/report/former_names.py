"""Compares findings with a baseline that the first release of the probes wrote, ed165520.

Those probes named some requests, queries and errors otherwise, and saw less. Today's probes note
the difference on each span (`FormerSpan`). A finding is known if it would have had the names of an
entry then, so it matches no more loosely than in that release. The one exception is a message that
only the program's `__str__` can give: then the operation and the class of the error must be equal.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from spanproof.findings.spans import FormerSpan

_ORIGIN: Final = "status.origin"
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
            if one.endswith(f" {now}"):
                yield re.escape(one.removesuffix(now) + former)
            yield re.escape(re.sub(f"(?<= ){re.escape(now)}(?![^ ])", _quote(former), one))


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
