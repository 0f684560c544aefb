"""JSON in pieces: whole lines, or whole items of the lists that hold the records.

A piece of a large document has a copy of the other members of the objects around its items, so it
is a document of the same format.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Final, NamedTuple

import msgspec
import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.json_values import BrokenTextError
from spanproof.formats.otlp.json_reader import KEEP_GOING, is_lines, is_value
from spanproof.formats.pieces.content import END, Content, Room
from spanproof.formats.pieces.outline import Node, outline
from spanproof.formats.pieces.piece import Line, Piece, Segment, place_in_line
from spanproof.guards.repeats import repeat_possessively

_KEY: Final = re.compile(rb'[ \t\r\n]*+"(\w{1,64})"[ \t\r\n]*+:[ \t\r\n]*+')
_INDENTED_END: Final = re.compile(rb"\n\}\r?\n")
_KEY_BYTES: Final = 2**12
_IN_STRING: Final = repeat_possessively(r'[^"\\\n]++|\\.').encode()
_NOT_FINITE: Final = re.compile(rb'"%b"?|(NaN|-?Infinity)\b' % _IN_STRING)  # strings are passed


class Syntax(NamedTuple):
    """What the splitting knows of a format.

    - `holders`: matches the keys whose values hold records; "" if a list within a list does.
    - `first_line`: a line without records. It precedes each piece of lines, which are then read as
      lines however few they are.
    - `separator`: what its errors put between a line and a path.
    - `is_otlp`: its reader takes several indented documents, and a broken one up to its break.
    - `takes_nan`: its reader takes a bare NaN or Infinity as it is.
    """

    holders: str
    first_line: bytes
    separator: str
    is_otlp: bool = False
    takes_nan: bool = False


def has_lines(head: bytes) -> bool:
    """Whether a text that begins so has a value on each line. False if its first is too long."""
    is_opening = head.lstrip().partition(b"\n")[0].strip() in (b"[", b"{")
    return not is_opening and is_lines(np.frombuffer(head, np.uint8))


class Splitter:
    """Cuts a text. With `keep_going`, `broken` has the breaks that no piece shows its reader."""

    def __init__(self, content: Content, syntax: Syntax, room: Room, *, keep_going: bool) -> None:
        self._content, self._syntax, self._room = content, syntax, room
        self._keep_going = keep_going
        self.broken: list[TraceError] = []
        self.n_lines = 0  # that were passed
        self.is_lines = self.has_envelope = self.is_relaxed = False

    def _quote_nan(self, text: bytes) -> bytes:
        """With quotes around a bare NaN or Infinity, which Python's `json` writes.

        OTLP is searched only with `keep_going`, since its reader is hardly slower than the search.
        """
        if self._syntax.takes_nan or (self._syntax.is_otlp and not self._keep_going):
            return text
        if b"NaN" not in text and b"Infinity" not in text:
            return text
        quoted = _NOT_FINITE.sub(lambda found: b'"%b"' % found[1] if found[1] else found[0], text)
        self.is_relaxed |= quoted != text
        return quoted

    def split_text(self, begin: int) -> Iterator[Piece]:
        """A document, or lines whose first is too long for `has_lines`."""
        content = self._content
        root = outline(content, content.skip_space(begin), END, self._room)
        following = content.skip_space(root.end)
        has_more = root.is_closed and content.clamp(following + 1) > following
        if has_more and root.end < content.find(b"\n", root.begin, following):
            yield from self.split_lines(begin, END)
        elif has_more and self._syntax.is_otlp and (ending := self._find_ending(root)):
            yield from self.split_lines(begin, END, ending)
        elif has_more and (content.read(following, 1) in b"{[" or self._is_long(following, END)):
            raise self._room.refuse("a text with several JSON documents", f"byte {following}")
        else:
            yield from self._split_document(root, following if has_more else -1, None)

    def _find_ending(self, root: Node) -> bytes:
        """The last line of an indented object, with the line ends around it; else nothing."""
        found = _INDENTED_END.match(self._content.read(root.end - 2, 4))
        return found[0] if found else b""

    def _is_long(self, begin: int, end: int) -> bool:
        return (
            self._content.clamp(min(end, begin + self._room.limit + 1)) > begin + self._room.limit
        )

    def split_lines(self, at: int, end: int, ending: bytes = b"\n") -> Iterator[Piece]:
        """The values between two offsets, each of which ends with `ending`."""
        content, room = self._content, self._room
        self.is_lines = True
        while block := content.read(at, min(room.target, end - at)):
            if len(block) == room.target:
                last = block.rfind(ending)
                after = at + last + len(ending) if last >= 0 else content.find(ending, at)
                after = content.clamp(end) if after < 0 else after
                if after - at > room.limit:
                    yield from self._split_line(at, after, ending)
                    content.release(at := after)
                    continue
                block = block[: after - at] if last >= 0 else content.read(at, after - at)
            first = self._syntax.first_line
            text = block if self._syntax.is_otlp else self._quote_nan(block)  # those are sifted
            piece = Piece.of([Segment(at, first), Segment(at, text)])
            piece.lines_before = self.n_lines - first.count(b"\n")
            self.n_lines += block.count(b"\n")
            content.release(at := at + len(block))
            del block, text
            yield piece

    def _split_line(self, begin: int, end: int, ending: bytes) -> Iterator[Piece]:
        content = self._content
        line = Line(self.n_lines + 1, begin, self._syntax.separator)
        self.n_lines += content.count_lines(begin, end)
        if content.read(first := content.skip_space(begin), 1) not in (b"{", b"[") or first >= end:
            raise self._room.refuse("a line that is no JSON", f"line {line.number}")
        last = end - (content.read(end - 1, 1) == b"\n")
        root = outline(content, first, last, self._room)
        following = content.skip_space(root.end)
        if root.is_closed and self._is_long(following, last):
            raise self._room.refuse("a line with text before its JSON", f"line {line.number}")
        within = line if ending == b"\n" else None
        if within and self._keep_going and not root.is_closed:  # all of it is left out
            cut = _broken("JSON cut off: the line ends in the middle of a value", last)
            self.broken.append(place_in_line(cut, line))
            return
        yield from self._split_document(root, following if following < last else -1, within)

    def _unwrap(self, root: Node) -> Node | None:
        """The large request that is all of an answer of Jaeger's API v3."""
        if root.n_commas or not (root.is_closed and root.children):
            return None
        content, request = self._content, root.children[0]
        key = _KEY.fullmatch(content.read(root.begin + 1, min(request.begin - root.begin - 1, 256)))
        ends = content.read(content.skip_space(request.end), 1) == b"}"
        return request if key and key[1] == b"result" and ends else None

    def _split_document(self, root: Node, trailing: int, line: Line | None) -> Iterator[Piece]:
        """`trailing` is the offset of text behind the value, or −1."""
        goes_on = self._keep_going and (self._syntax.is_otlp or line is not None)
        if self._syntax.is_otlp and (request := self._unwrap(root)):
            root, self.has_envelope = request, True
        try:
            document = _Document(self._content, self._syntax, self._room, self._quote_nan)
            for piece in document.split(root):
                piece.line = line
                is_last = self._keep_going and not is_value(piece.data)
                yield piece
                if is_last:
                    return
            if trailing >= 0 and root.is_closed:
                raise _broken("JSON with text after its end", trailing)
        except TraceError as error:
            if not (goes_on and isinstance(error, BrokenTextError)):
                raise place_in_line(error, line) from None
            self.broken.append(place_in_line(error, line))


def _broken(found: str, at: int) -> TraceError:
    return BrokenTextError(found, f"byte {at}", KEEP_GOING)


class _Slot(NamedTuple):
    """What stands between two known commas or brackets; `n_before` items precede it."""

    begin: int
    end: int
    n_before: int
    child: Node | None
    is_cut_off: bool


@dataclass(slots=True)
class _Around:
    """A list or object that is being cut: the text around a hole, and its text without the hole."""

    before: list[Segment]
    after: list[Segment]
    step: str | int
    empty: bytes


class _Document:
    """Cuts one value. `repair` gets each part of the text before it goes into a piece."""

    def __init__(
        self, content: Content, syntax: Syntax, room: Room, repair: Callable[[bytes], bytes]
    ) -> None:
        self._content, self._room, self._repair = content, room, repair
        self._holders = re.compile(syntax.holders)
        self._around: list[_Around] = []
        self._n_repeated = 0  # how many of those were in a piece already

    def split(self, node: Node) -> Iterator[Piece]:
        if node.end - node.begin <= (self._room.limit if self._around else self._room.target):
            yield self._wrap(node.begin, node.end, is_cut_off=not node.is_closed)
            return
        closer = self._content.read(node.end - 1, 1)
        if node.is_closed and closer != (b"]" if node.is_list else b"}"):
            node.is_closed = False  # its last piece shows the reader that bracket
        yield from self._split_list(node) if node.is_list else self._split_object(node)
        self._n_repeated = len(self._around)

    def _slots(self, node: Node) -> list[_Slot]:
        edges = [(node.begin, 0), *node.commas, (node.end - node.is_closed, 0)]
        children, slots = node.children[::-1], []
        for (comma, index), (end, _next) in pairwise(edges):
            own = []
            while children and children[-1].begin < end:
                own.append(children.pop())
            is_cut_off = end == node.end
            slots.append(_Slot(comma + 1, end, index, own[0] if own else None, is_cut_off))
        return slots

    def _split_list(self, node: Node) -> Iterator[Piece]:
        brackets = [Segment(node.begin, b"[")], [Segment(node.end - 1, b"]")]
        self._around.append(around := _Around(*brackets, 0, b"[]"))
        for run in self._merge(self._slots(node)):
            around.step = run.n_before
            first = self._content.skip_space(run.begin)
            if first >= run.end and node.n_commas and not run.is_cut_off:
                raise _broken("broken JSON: a value was expected", run.end)
            is_list = run.child and run.child.is_list
            yield from self._split_slot(run, first, not is_list or self._is_holder(""))
        self._around.pop()

    def _merge(self, slots: list[_Slot]) -> Iterator[_Slot]:
        run, *others = slots
        for slot in others:
            if run.child or slot.child or slot.end - run.begin > self._room.target:
                yield run
                run = slot
            else:
                run = run._replace(end=slot.end, is_cut_off=slot.is_cut_off)
        yield run

    def _is_holder(self, key: str) -> bool:
        return self._holders.fullmatch(key) is not None

    def _split_slot(self, slot: _Slot, first: int, may_cut: bool) -> Iterator[Piece]:
        """The values from `first` to the slot's end."""
        if not (may_cut and slot.child and slot.child.begin == first):
            yield self._wrap(first, slot.end, is_cut_off=slot.is_cut_off)
            return
        yield from self.split(slot.child)
        if slot.child.is_closed:
            if (following := self._content.skip_space(slot.child.end)) < slot.end:
                raise _broken("broken JSON: a comma or a closing bracket was expected", following)
            if slot.is_cut_off:
                raise _broken("JSON cut off: the text ends in the middle of a value", slot.end)

    def _split_object(self, node: Node) -> Iterator[Piece]:
        is_known = len(node.commas) == node.n_commas
        holders, context, faulty = self._sort_members(self._slots(node) if is_known else [])
        if not holders:
            yield self._wrap(node.begin, node.end, is_cut_off=not node.is_closed)
            return
        opening, closing = Segment(node.begin, b"{"), Segment(node.end - 1, b"}")
        empty = b"{%b}" % b",".join(member.data for member in context)
        for slot, key in [*holders, *([(faulty, None)] if faulty else [])]:
            before = [Segment(at, text + b",") for at, text in context if at < slot.begin]
            after = [Segment(at - 1, b"," + text) for at, text in context if at > slot.begin]
            head = Segment(slot.begin, key[0] if key else b"")
            step = key[1].decode() if key else ""
            self._around.append(_Around([opening, *before, head], [*after, closing], step, empty))
            if key is None and self._content.skip_space(slot.begin) == slot.end < node.end:
                raise _broken("broken JSON: a key in quotes was expected", slot.end)
            yield from self._split_slot(slot, slot.begin + len(head.data), key is not None)
            self._around.pop()

    def _sort_members(
        self, slots: list[_Slot]
    ) -> tuple[list[tuple[_Slot, re.Match[bytes]]], list[Segment], _Slot | None]:
        """(those that hold records, the others, the first that is broken and ends them)."""
        context: list[Segment] = []
        holders: list[tuple[_Slot, re.Match[bytes]]] = []
        size = 0
        for slot in slots:
            key = _KEY.match(self._content.read(slot.begin, min(_KEY_BYTES, slot.end - slot.begin)))
            if key and self._is_holder(key[1].decode()):
                holders.append((slot, key))
                continue
            text = self._read(slot.begin, slot.end)
            member = np.frombuffer(b"{%b}" % text, np.uint8)
            if slot.is_cut_off or not text.strip() or not is_value(member):
                return holders, context, slot
            if (size := size + len(text)) > self._room.limit:
                raise self._room.refuse("a JSON value", f"byte {slot.begin}")
            context.append(Segment(slot.begin, text))
        return holders, context, None

    def _read(self, begin: int, end: int) -> bytes:
        """Of a text that is too large, the beginning, if that shows it to be broken."""
        most = self._room.limit + _KEY_BYTES
        text = self._repair(self._content.read(begin, min(end - begin, most)))
        if end - begin > most:
            for opening in (b"[", b"{"):
                try:
                    msgspec.json.decode(opening + text, type=msgspec.Raw)
                except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
                    if "truncated" in str(error):
                        raise self._room.refuse("a JSON value", f"byte {begin}") from None
        return text

    def _wrap(self, begin: int, end: int, *, is_cut_off: bool) -> Piece:
        segments = [Segment(begin, self._read(begin, end))]
        for around in reversed(self._around):
            segments = [*around.before, *segments, *([] if is_cut_off else around.after)]
        repeated = b""
        for around in reversed(self._around[: self._n_repeated]):
            texts = (s.data for s in (*around.before, Segment(0, repeated), *around.after))
            repeated = b"".join(texts) if repeated else around.empty
        self._n_repeated = len(self._around)
        return Piece.of(segments, path=tuple(a.step for a in self._around), repeated=repeated)
