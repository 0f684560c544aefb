"""From a file to its histories: which format it is, by content."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
import numpy as np

from spanproof.errors import LimitError, NotATraceError, TraceError, UsageError
from spanproof.formats.histories import cobra, events, jepsen, jepsen_log, lines, notation, texts
from spanproof.formats.recognition import UTF8_BOM
from spanproof.formats.source import open_source
from spanproof.history import History, Transactions

_JSON: Final = re.compile(rb'\{\s*"|\[\s*(?:\{\s*"|\]\s*$)')
_EDN: Final = re.compile(rb"(?:;.*\n\s*)*[\[(]?\s*(?:#[\w.]+)?\{\s*:")
_OURS: Final = re.compile(rb'"(?:f|ops|sessions)"\s*:')
_OPENED: Final = (b"{", b"[", b"(", b";", b"#")
_HEAD: Final = 65536
_FORMATS: Final = (
    "Jepsen, Knossos or Elle (EDN or JSON), Jepsen's store, log or history.txt, Plume, AWDIT, "
    "Violin, LiMo, PolyLin, Fptlin, a directory of Cobra's logs, JSON lines with an operation or "
    "a history each"
)


class Named(NamedTuple):
    """A history and what the file calls it."""

    id: str | None
    history: History | Transactions


def read_histories(
    path: str,
    *,
    kind: str | None = None,
    initial: Any = ...,
    skip: Collection[str] = (),
    max_bytes: int | None = None,
) -> list[Named]:
    """Every history of a file; `kind` (a name in OBJECTS) and `initial` say what it does not.

    `skip`: functions of Jepsen's events to leave out.
    Raises TraceError with the place of what cannot be read. O(bytes).
    """
    try:
        if Path(path).is_dir():
            return [Named(None, cobra.transactions(path, initial, max_bytes))]
        data = open_source(path, max_bytes=max_bytes, keep_going=False).data.tobytes()
        if Path(path).name == "jepsen.log":  # also of a test that never began
            return _logs(data, kind, initial, skip)
        return histories_of(data.removeprefix(UTF8_BOM), kind=kind, initial=initial, skip=skip)
    except TraceError as error:
        raise error.within(path) from None
    except RecursionError:
        raise LimitError("values nested too deeply", "", "no history needs that", path) from None


def histories_of(
    data: bytes, *, kind: str | None = None, initial: Any = ..., skip: Collection[str] = ()
) -> list[Named]:
    """As `read_histories`, from the file's bytes."""
    try:
        return _histories(data, kind, initial, skip)
    except UsageError as error:  # what the file says does not go together
        raise TraceError(error.message, "", error.hint) from None


def looks_like(head: bytes) -> bool:
    """Whether text that begins so tells of operations: what `spanproof consistency` reads."""
    if _JSON.match(head):
        return _OURS.search(head.partition(b"}")[0]) is not None
    return bool(texts.reader(head) or _EDN.match(head) or jepsen_log.looks_like(head))


def _histories(data: bytes, kind: str | None, initial: Any, skip: Collection[str]) -> list[Named]:
    head = data[:_HEAD].lstrip() or data.lstrip()[:_HEAD]
    if not head:
        raise NotATraceError("empty file", "byte 0", f"expected {_FORMATS}")
    if _JSON.match(head):
        return _json(data, kind, initial, skip)
    if read := texts.reader(head):
        return [Named(None, read(data, kind, initial))]
    if not _EDN.match(head) and jepsen_log.looks_like(head):
        return _logs(data, kind, initial, skip)
    if head[:1] in _OPENED:
        found = events.events_of(notation.edn(np.frombuffer(data, np.uint8)))
        return [Named(None, jepsen.history(found, kind, initial, skip=skip))]
    raise NotATraceError(
        f"no history: it begins with {head[:20]!r}", "byte 0", f"expected {_FORMATS}"
    )


def _logs(data: bytes, kind: str | None, initial: Any, skip: Collection[str]) -> list[Named]:
    old = jepsen_log.is_old(data)
    found = [
        jepsen.history(run, kind, initial, skip=skip, failed_cas=old)
        for run in jepsen_log.runs(data)
    ]
    return [Named(f"run {i}" if found[1:] else None, each) for i, each in enumerate(found, 1)]


def _json(data: bytes, kind: str | None, initial: Any, skip: Collection[str]) -> list[Named]:
    """By the keys of the first object."""
    objects = lines.decoded(msgspec.Raw, data)
    first = lines.decoded(dict[str, Any], bytes(objects[0]))[0] if objects else {}
    if "type" in first or not objects:
        found = events.events_of(notation.json(np.frombuffer(data, np.uint8)))
        return [Named(None, jepsen.history(found, kind, initial, skip=skip))]
    inner = first.get("ops")
    if "sessions" in first or (isinstance(inner, list) and isinstance((inner or [{}])[0], dict)):
        return [Named(*told) for told in lines.histories(data, kind, initial)]
    if inner is not None:
        return [Named(None, lines.transactions(data, kind, initial))]
    if "f" in first:
        return [Named(None, lines.operations(data, kind, initial))]
    raise NotATraceError(
        f"no history: an object with {', '.join(list(first)[:5]) or 'nothing'}",
        "line 1", f"expected {_FORMATS}",
    )  # fmt: skip
