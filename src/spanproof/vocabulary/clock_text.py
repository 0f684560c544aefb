"""How a vector clock is written: as an attribute's JSON, and as baggage.

Decides the canonical texts, and what is no clock at all. A clock here is a plain map from
node to count, entries of zero left out; what it means is `runtime.vector_clock`'s business.
Text is hostile: its size, the nodes, their names and the counts are bounded.

Source: the attribute and the baggage key are spanproof's own; the header's grammar is W3C
Baggage (Working Draft, 3.2), which ends a value at "," and ";".
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Final, NoReturn
from urllib.parse import quote, unquote_to_bytes

from spanproof.errors import LimitError, TraceError

COUNT_MAX: Final = 2**63 - 1
NODES_MAX: Final = 10_000
NODE_CHARS_MAX: Final = 1024
TEXT_CHARS_MAX: Final = 2**20
MEMBER_BYTES_MAX: Final = 4096  # of a baggage member, key and "=" included

BAGGAGE_KEY: Final = "spanproof-vc"
BAGGAGE_SENT_KEY: Final = "spanproof-sent"

_ENCODER: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"))
_SHOWN_MAX: Final = 40
_EXPECTED: Final = 'expected a JSON object from node to count, such as {"web":3,"db":1}'
# What would end a name, a value or a member, and what some carriers turn into something
# else: a space comes back as "+" from one, "+" as a space from another.
_RESERVED: Final = re.compile(r'[%=;,+"\\\s\x00-\x1f\x7f]')
_PAIR: Final = re.compile(r"([^=;]+)=([0-9]{1,19})")


def clock_json(counts: Mapping[str, int]) -> str:
    """The canonical JSON: keys sorted, no spaces, no zeros."""
    told = {node: counts[node] for node in sorted(counts) if counts[node]}
    return _ENCODER.encode(told)


def clock_of_json(text: str | bytes) -> dict[str, int]:
    """The counts of a JSON object from node to count, without its zeros.

    Raises TraceError for anything else: another type, a node named twice or without a name,
    a count that is no whole number from 0 to 2⁶³ − 1; LimitError above a limit. O(text).
    """
    if len(text) > TEXT_CHARS_MAX:
        raise LimitError(f"a vector clock of {len(text):,} characters", "", "no clock is so long")
    try:
        value = json.loads(text, object_pairs_hook=_Members, parse_constant=_no_number)
    except (ValueError, RecursionError) as error:  # of the syntax, UTF-8, or 4,301 digits
        told = error.args[0].partition(":")[0] if error.args else error
        raise TraceError(f"{_shown(text)} is not JSON ({told})", "", _EXPECTED) from None
    if not isinstance(value, _Members):
        raise TraceError(f"{_shown(text)} is not a JSON object", "", _EXPECTED)
    return checked(value)


class _Members(list[tuple[str, object]]):
    """An object's members as written: a dict would hide a node named twice."""


def _no_number(name: str) -> NoReturn:
    raise ValueError(f"{name} is not a number")


def checked(members: list[tuple[str, object]]) -> dict[str, int]:
    """Nodes and counts as a clock has them: zeros left out. Raises TraceError, LimitError."""
    if len(members) > NODES_MAX:
        raise LimitError(
            f"a vector clock of {len(members):,} nodes", "", f"at most {NODES_MAX:,} are read"
        )
    counts: dict[str, int] = {}
    for node, count in members:
        if type(count) is not int or not 0 <= count <= COUNT_MAX:
            raise _no_count(node, count)
        if not (node.__class__ is str and node.isascii() and 0 < len(node) <= NODE_CHARS_MAX):
            _check_node(node)  # most names need no longer look
        if node in counts:
            raise TraceError(f"node {_shown(node)} is named twice in one clock", "", _EXPECTED)
        counts[node] = count
    return {node: count for node, count in counts.items() if count}


def _check_node(node: object) -> None:
    """Raises TraceError unless it is a name: text of 1 to 1,024 characters that UTF-8 can say."""
    if type(node) is not str or not node or len(node) > NODE_CHARS_MAX:
        raise TraceError(
            f"{_shown(node)} is not a node's name",
            "",
            f"a name has 1 to {NODE_CHARS_MAX} characters",
        )
    try:
        node.encode()
    except UnicodeEncodeError:
        raise TraceError(
            f"{_shown(node)} is not valid text: it has a lone surrogate", "", _EXPECTED
        ) from None


def _no_count(node: str, count: object) -> TraceError:
    return TraceError(
        f"{_shown(count)} is not a count of node {_shown(node)}",
        "",
        "counts are whole numbers from 0 to 2^63 - 1",
    )


def _shown(value: object) -> str:
    """The value as a message quotes it; a huge number would be slow to write out."""
    if isinstance(value, int) and abs(value) >= 2**200:
        return "a huge number"
    told = repr(value)
    return told if len(told) <= _SHOWN_MAX else told[:_SHOWN_MAX] + "…"


def baggage_text(counts: Mapping[str, int]) -> str:
    """ "node=n;node=n", nodes sorted, as the baggage's value reads once decoded.

    Within a name, only what carriers cannot be trusted with is percent-encoded.
    """
    return ";".join(f"{escaped(node)}={counts[node]}" for node in sorted(counts) if counts[node])


def escaped(name: str) -> str:
    """The name as it stands in a baggage text."""
    return _RESERVED.sub(_escaped, name)


def unescaped(text: str) -> str:
    """The name again. Raises TraceError for what is no percent-encoded UTF-8."""
    return _decoded(text)


def _escaped(match: re.Match[str]) -> str:
    return "".join(f"%{byte:02X}" for byte in match[0].encode())


def baggage_value(counts: Mapping[str, int]) -> str:
    """The same percent-encoded for the header: every byte but letters, digits and "-._~"."""
    return quote(baggage_text(counts), safe="")


def clock_of_baggage(value: str) -> dict[str, int]:
    """The counts of a baggage value as it stands in the header. As `clock_of_text`."""
    if len(value) > TEXT_CHARS_MAX:
        raise LimitError("a baggage value too long for a clock")
    return clock_of_text(_decoded(value))


def clock_of_text(text: str) -> dict[str, int]:
    """The counts of "node=n;node=n", which is a baggage value once decoded.

    Raises TraceError for anything else; LimitError above a limit. O(text).
    """
    if len(text) > TEXT_CHARS_MAX:
        raise LimitError("a baggage value too long for a clock")
    if not text:
        return {}
    members: list[tuple[str, object]] = []
    for part in text.split(";"):
        pair = _PAIR.fullmatch(part)
        if pair is None:
            raise TraceError(
                f"{_shown(part)} is not an entry of a clock", "", "expected node=count"
            )
        members.append((_decoded(pair[1]), int(pair[2])))
    return checked(members)


def _decoded(text: str) -> str:
    try:
        return unquote_to_bytes(text).decode()
    except UnicodeError:
        raise TraceError(f"{_shown(text)} is not percent-encoded UTF-8") from None
