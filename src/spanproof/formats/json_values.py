"""JSON text taken apart without trust: each value by its type, each mistake with its place.

Decides how a foreign JSON document is opened piece by piece (a list's items are cut out
first and decoded one at a time, so that memory holds one span, not all of them), and how a
wrong type or a broken text is told. Refuses to know any trace format.

A mistake in a value is a `TraceError` whose place is a path (`data[0].spans[3].startTime`);
a text that is no JSON is a `BrokenTextError`, placed by byte. Numbers never pass through a
double: an integer is an int of any size, everything else a Decimal.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Callable
from decimal import Decimal, InvalidOperation
from itertools import count
from typing import Any, Final, Self, TypeVar

import msgspec
import numpy as np

from spanproof.arrays import Bytes
from spanproof.errors import TraceError
from spanproof.formats.otlp.json_reader import KEEP_GOING
from spanproof.formats.unicode import Repaired, repair_json

T = TypeVar("T")
Fields = dict[str, Any]
Members = dict[str, msgspec.Raw]

_PLACED: Final = re.compile(r"(?:JSON is malformed: )?(.*?)(?: \(byte (\d+)\))?", re.DOTALL)
_PATHED: Final = re.compile(r"(.*?)(?: - at `\$(.*)`)?", re.DOTALL)
_STEP: Final = re.compile(r"\.(\w+)(?:\[(\d+)\])?")
_WHOLE: Final = re.compile(r"-?[0-9]{1,20}(?:\.0{1,20})?")
_ITEMS_MAX: Final = 8  # wrong items of a span that go one by one; then their whole lists do
_SHOWN_MAX: Final = 40  # characters of a wrong value that a message quotes


class BrokenTextError(TraceError):
    """No JSON from here on: nothing after it can be trusted, `--keep-going` or not."""


def _exact(number: str) -> Decimal:
    try:
        return Decimal(number)
    except InvalidOperation:
        raise ValueError("number out of range") from None


_VALUE: Final = msgspec.json.Decoder(float_hook=_exact)
_ITEMS: Final = msgspec.json.Decoder(list[msgspec.Raw])
_MEMBERS: Final = msgspec.json.Decoder(dict[str, msgspec.Raw])
_OPENED: Final = msgspec.json.Decoder(Members | list[msgspec.Raw])
_ENCODER: Final = msgspec.json.Encoder(decimal_format="number")


class Text:
    """One JSON text (any bytes-like object) and the parts cut out of it.

    It is not copied, unless it has invalid Unicode to `repair`; `notes` then count that.
    """

    __slots__ = ("_bytes", "_repaired", "notes", "whole")

    def __init__(self, data: Any, *, repair: bool = True) -> None:
        self._repaired = repair_json(memoryview(data)) if repair else Repaired(data)
        self._bytes: Bytes = np.frombuffer(self._repaired.text, np.uint8)
        self.whole = memoryview(self._bytes.data)
        self.notes = self._repaired.notes if self._repaired.n_changed else Counter[str]()

    def opening(self, part: Any) -> str:
        """The first character that is no white space; empty where there is none."""
        view = memoryview(part)
        for i in range(len(view)):
            if view[i] not in b" \t\r\n":
                return chr(view[i])
        return ""

    def documents(self) -> list[tuple[str, Any]]:
        """("", the whole), or ("line 3", line) for each line that is not blank.

        The text is JSON lines if its first line is a whole list or object and is not its
        last. O(bytes).
        """
        ends = np.flatnonzero(np.frombuffer(self.whole, np.uint8) == ord("\n")).tolist()
        lines: list[tuple[str, Any]] = []
        start = 0
        for n, end in enumerate([*ends, len(self.whole)], 1):
            line = self.whole[start:end]
            if self.opening(line):
                if not lines and not self._stands_alone(line):
                    break
                lines.append((f"line {n}", line))
            start = end + 1
        return lines if len(lines) > 1 else [("", self.whole)]

    def _stands_alone(self, line: Any) -> bool:
        try:
            self.items(line) if self.opening(line) == "[" else self.members(line)
        except TraceError:
            return False
        return True

    def items(self, part: Any) -> list[msgspec.Raw]:
        """The items of a list, not yet decoded; nothing in it is checked but its brackets."""
        return self._decoded(_ITEMS, part)

    def members(self, part: Any) -> dict[str, msgspec.Raw]:
        """The members of an object, not yet decoded; a key given twice has its last value."""
        return self._decoded(_MEMBERS, part)

    def value(self, part: Any) -> Any:
        """The part as Python values, checked throughout."""
        return self._decoded(_VALUE, part)

    def fields(self, part: Any) -> Fields:
        """The part, which must be an object, as Python values."""
        value = self.value(part)
        return value if type(value) is dict else object_of({"": value}, "")

    def _decoded(self, decoder: msgspec.json.Decoder[Any], part: Any) -> Any:
        try:
            return decoder.decode(part)
        except msgspec.ValidationError as error:
            found, path = _parts(_PATHED, str(error))
            raise TraceError(_plain(found), path) from None
        except msgspec.DecodeError as error:
            found, at = _parts(_PLACED, str(error))
            # msgspec gives no offset for a text that ends too early, and the one after the
            # first of trailing characters.
            within = int(at) - found.startswith("trailing") if at else len(memoryview(part))
            place = self._place(part, within)
            raise BrokenTextError(f"broken JSON: {_plain(found)}", place) from None
        except RecursionError:
            place = self._place(part, 0)
            raise BrokenTextError("JSON nested too deeply to be a trace", place) from None

    def _place(self, part: Any, within: int) -> str:
        """Where a byte of a part that was cut out of the text stands in the file."""
        own = np.frombuffer(part, np.uint8)
        before = int(own.ctypes.data - self._bytes.ctypes.data) if own.size else 0
        return f"byte {self._repaired.find_original(before + within)}"


class Gaps:
    """What could not be read: raised at once or, with `keep_going`, left out and kept.

    `with gaps.at("data[0].spans[3]"): …` gives a mistake its place. Not to be nested.
    """

    __slots__ = ("_path", "errors", "keep_going", "line")

    def __init__(self, *, keep_going: bool) -> None:
        self.errors: list[TraceError] = []
        self.keep_going = keep_going
        self.line = ""  # of JSON lines: stands before the path
        self._path = ""

    def at(self, path: str) -> Self:
        self._path = path
        return self

    def by_field(self, take: Callable[[Fields], None], fields: Fields) -> None:
        """Within `at`: hand over a span; with `keep_going`, again without each wrong field."""
        for attempt in count():
            try:
                return take(fields)
            except TraceError as error:
                step = _STEP.match(error.place)
                if not (self.keep_going and step and step[1] in fields):
                    raise
                self.add(error, self._path)
                if step[2] and attempt < _ITEMS_MAX and type(fields[step[1]]) is list:
                    del fields[step[1]][int(step[2]) : int(step[2]) + 1]
                else:
                    del fields[step[1]]
        return None

    def add(self, error: TraceError, path: str) -> None:
        """Raise a mistake below that path with its place or, with `keep_going`, keep it."""
        place = ", ".join(filter(None, (self.line, (path + error.place).lstrip("."))))
        placed = type(error)(error.found, place, error.hint or KEEP_GOING)
        if not self.keep_going:
            raise placed from None
        self.errors.append(placed)

    def __enter__(self) -> None: ...

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        if not isinstance(error, TraceError) or isinstance(error, BrokenTextError):
            return False
        self.add(error, self._path)
        return True


def opened(value: Any) -> Members | list[msgspec.Raw] | None:
    """The members of an object or the items of a list, not yet decoded; None for anything else."""
    try:
        inner: Members | list[msgspec.Raw] = _OPENED.decode(value)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return None
    return inner


def read_documents(source: Text, read: Callable[[Any], None], gaps: Gaps) -> None:
    """Hand each document to `read`; a line that is no JSON is a gap, a whole text is not."""
    for line, document in source.documents():
        gaps.line = line
        try:
            read(document)
        except BrokenTextError as error:
            if not line:
                raise
            placed = BrokenTextError(error.found, line, error.hint or KEEP_GOING)
            if not gaps.keep_going:
                raise placed from None
            gaps.errors.append(placed)


def _parts(shape: re.Pattern[str], message: str) -> tuple[str, str]:
    match = shape.fullmatch(message)
    return (match[1], match[2] or "") if match else (message, "")


def _plain(found: str) -> str:
    """The decoder's words without its marks, in a sentence's small letters."""
    return (found[:1].lower() + found[1:]).replace("`", "").rstrip(".")


def wrong(value: object, wanted: str, place: str) -> TraceError:
    """What stands there, and what should: an error to raise."""
    container = "a list" if isinstance(value, list) else "an object"
    shown = container if isinstance(value, list | dict) else encoded(value)
    if len(shown) > _SHOWN_MAX:
        shown = shown[:_SHOWN_MAX] + "…"
    return TraceError(f"{shown} where {wanted} should be", place)


def below(error: TraceError, place: str) -> TraceError:
    """The same mistake seen from one level further out."""
    return type(error)(error.found, place + error.place, error.hint, error.path)


def encoded(value: object) -> str:
    """A decoded value as JSON text again."""
    try:
        return _ENCODER.encode(value).decode()
    except RecursionError:
        raise TraceError("JSON nested too deeply to be an attribute") from None


def scalar(value: Any) -> str | bool | float | None:
    """A decoded value as an attribute can hold it: lists and objects as JSON text.

    A decimal is the nearest double, or its digits where it is too large for one.
    """
    if type(value) is Decimal:
        double = float(value)
        return str(value) if math.isinf(double) else double
    return encoded(value) if isinstance(value, list | dict) else value


def unquoted(value: Any) -> Any:
    """The list or object that a string holds as JSON; anything else as it is."""
    if type(value) is not str or not value.startswith(("[", "{")):
        return value
    try:
        return _VALUE.decode(value)
    except (msgspec.DecodeError, RecursionError):
        return value


def text_of(fields: Fields, key: str) -> str:
    """The string under a key; absent and null are empty."""
    value = fields.get(key)
    if type(value) is str:
        return value
    if value is None:
        return ""
    raise wrong(value, "a string", f".{key}")


def whole(value: Any) -> Any:
    """The int that `1.0` or `"1"` is; anything else as it is."""
    if type(value) is str and _WHOLE.fullmatch(value):
        return int(value.partition(".")[0])
    if type(value) is Decimal and value.adjusted() < 20 and value == value.to_integral_value():
        return int(value)
    return value


def integer_of(fields: Fields, key: str) -> int:
    """The whole number under a key, of 63 bits; absent and null are 0."""
    value = fields.get(key)
    if value is None:
        return 0
    number = value if type(value) is int else whole(value)
    if type(number) is int and -(2**63) <= number < 2**63:
        return number
    raise wrong(value, "a whole number", f".{key}")


def truth_of(fields: Fields, key: str) -> bool:
    """The boolean under a key; absent and null are false."""
    value = fields.get(key)
    if value is None or type(value) is bool:
        return bool(value)
    raise wrong(value, "true or false", f".{key}")


def object_of(fields: Fields, key: str) -> Fields:
    """The object under a key; absent and null are empty. An empty key: the value itself."""
    value = fields.get(key)
    if type(value) is dict:
        return value
    if value is None and key:
        return {}
    raise wrong(value, "an object", f".{key}" if key else "")


def within(fields: Fields, key: str, take: Callable[[Fields], T]) -> T:
    """What `take` makes of the object under a key; absent and null are empty."""
    inner = object_of(fields, key)
    try:
        return take(inner)
    except TraceError as error:
        raise below(error, f".{key}") from None


def each(fields: Fields, key: str, take: Callable[[Fields], T]) -> list[T]:
    """What `take` makes of each object in a list; absent and null are empty."""
    items = fields.get(key)
    if items is None or items == []:
        return []
    if type(items) is not list:
        raise wrong(items, "a list", f".{key}")
    taken: list[T] = []
    try:
        for item in items:
            fields = item if type(item) is dict else object_of({"": item}, "")
            taken.append(take(fields))
    except TraceError as error:
        raise below(error, f".{key}[{len(taken)}]") from None
    return taken
