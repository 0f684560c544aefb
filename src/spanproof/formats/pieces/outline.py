"""Where the large lists and objects of a JSON value are, and where they can be cut.

One pass finds brackets and commas outside strings, a block at a time. It checks no syntax. What
begins and ends within a block leaves no trace, so the outline has a few entries a block.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

import numpy as np

from spanproof.arrays import Bytes, Int64
from spanproof.formats.pieces.content import Content, Room

_QUOTE, _COMMA, _OPEN, _CLOSE = range(1, 5)
_KIND_OF: Final = {'"': _QUOTE, ",": _COMMA, "[": _OPEN, "{": _OPEN, "]": _CLOSE, "}": _CLOSE}
_KINDS: Final = bytes(_KIND_OF.get(chr(byte), 0) for byte in range(256))
_STEPS: Final = np.array([0, 0, 0, 1, -1], np.int32)  # of the depth, by kind
_BLOCK_MAX: Final = 2**18
_DEPTH_MAX: Final = 1024  # beyond what any reader takes
_MEMBERS_MAX: Final = 2**12


@dataclass(slots=True)
class Node:
    """A list or an object, from its bracket to behind the closing one or the end of the text.

    `commas` has (offset, number of items before it): all of an object, unless it has very many,
    and of a list a few a block and those around its `children`, which exceed the limit.
    """

    begin: int
    is_list: bool
    end: int = -1
    is_closed: bool = False
    n_commas: int = 0
    commas: list[tuple[int, int]] = field(default_factory=list)
    children: list[Node] = field(default_factory=list)

    def add_commas(self, offsets: Int64) -> None:
        every = not self.is_list and self.n_commas + offsets.size <= _MEMBERS_MAX
        kept = range(offsets.size) if every else sorted({0, offsets.size - 1})
        self.commas += [(int(offsets[i]), self.n_commas + i + 1) for i in kept if offsets.size]
        self.n_commas += offsets.size


def outline(content: Content, begin: int, end: int, room: Room) -> Node:
    """The value whose bracket is at `begin`, as far as `end`. O(bytes)."""
    size = min(max(room.target // 4, 1), room.limit // 4, _BLOCK_MAX)
    scanner, at = _Scanner(), begin
    stack: list[Node] = []
    while len(stack) < _DEPTH_MAX and (block := content.read(at, min(size, end - at))):
        offsets, kinds = scanner.scan(block)
        offsets, kinds = _of_open_values(offsets, kinds, len(stack))
        offsets += at
        done = 0
        for i in np.flatnonzero(kinds != _COMMA).tolist():
            if stack:
                stack[-1].add_commas(offsets[done:i])
            done, offset = i + 1, int(offsets[i])
            if kinds[i] == _OPEN:
                stack.append(Node(offset, block[offset - at] == ord("[")))
                continue
            stack[-1].is_closed = True
            if root := _pop(stack, offset + 1, room):
                return root
        if not stack:  # it ended within its first block
            return _outline_small(block, begin)
        stack[-1].add_commas(offsets[done:])
        at += len(block)
    while not (root := _pop(stack, at, room)):
        pass
    return root


def _pop(stack: list[Node], end: int, room: Room) -> Node | None:
    """End the innermost value; returns it if it is the outermost."""
    node = stack.pop()
    node.end = end
    if stack and node.end - node.begin > room.limit:
        stack[-1].children.append(node)
    return None if stack else node


def _outline_small(block: bytes, begin: int) -> Node:
    offsets, kinds = _Scanner().scan(block)
    last = int(np.argmax(np.cumsum(_STEPS[kinds]) == 0))
    return Node(begin, block[0] == ord("["), begin + int(offsets[last]) + 1, is_closed=True)


def _of_open_values(offsets: Int64, kinds: Bytes, depth: int) -> tuple[Int64, Bytes]:
    """The marks of values that are open at the block's start or end; none behind the outermost."""
    after = depth + np.cumsum(_STEPS[kinds])
    if (ended := np.flatnonzero(after <= 0)).size:
        n = ended[0] + 1
        offsets, kinds, after = offsets[:n], kinds[:n], after[:n]
    level = after + (kinds == _CLOSE)
    lowest_before = np.minimum.accumulate(np.concatenate([[depth], after[:-1]]))[: after.size]
    lowest_after = np.minimum.accumulate(after[::-1])[::-1]
    kept = (level <= lowest_before) | (level <= lowest_after)
    return offsets[kept], kinds[kept]


class _Scanner:
    """Knows whether the last block ended within a string, or with a backslash that escapes."""

    def __init__(self) -> None:
        self._in_string = self._escapes = False

    def scan(self, block: bytes) -> tuple[Int64, Bytes]:
        """The offsets and kinds of the brackets and commas outside strings."""
        if self._escapes:
            block = b" " + block[1:]
        if b"\\" in block:
            block = block.replace(b"\\\\", b"  ").replace(b'\\"', b"  ")
        self._escapes = block.endswith(b"\\")
        every = np.frombuffer(block.translate(_KINDS), np.uint8)
        offsets = np.flatnonzero(every != 0)
        kinds = every[offsets]
        in_string = np.logical_xor.accumulate(kinds == _QUOTE) ^ self._in_string
        if in_string.size:
            self._in_string = bool(in_string[-1])
        kept = np.flatnonzero(~in_string & (kinds >= _COMMA))
        return offsets[kept], kinds[kept]
