"""From a file to its histories: which format it is, by content."""

from __future__ import annotations

import re
from collections.abc import Collection
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
import numpy as np

from spanproof.errors import LimitError, NotATraceError, TraceError, UsageError
from spanproof.formats.histories import (
    cobra,
    events,
    fences,
    jepsen,
    jepsen_log,
    lines,
    notation,
    texts,
)
from spanproof.formats.histories.remarks import Remarker
from spanproof.formats.source import is_stored, open_source
from spanproof.history import History, Transactions

_JSON: Final = re.compile(rb'\{\s*"|\[\s*(?:\{\s*"|\]\s*$)')
_EDN: Final = re.compile(rb"(?:;.*\n\s*)*[\[(]?\s*(?:#[\w.]+)?\{\s*:")
_OURS: Final = re.compile(rb'"(?:f|ops|sessions)"\s*:')
_OPENED: Final = (b"{", b"[", b"(", b";", b"#")
_HEAD: Final = 65536
_BLOCKS_MAX: Final = 1000
_STRAY: Final = re.compile(
    rb'^.*?(?::type +:|"type" *: *"|\t:)(?:invoke|ok|fail|info)\b|^.*?"(?:invoke|ops)" *:',
    re.MULTILINE,
)
_FORMATS: Final = (
    "Jepsen, Knossos or Elle (EDN or JSON), Jepsen's store, log or history.txt, Plume, AWDIT, "
    "Violin, LiMo, PolyLin, Fptlin, a directory of Cobra's logs, JSON lines with one operation "
    "or history per line; any of these in a Markdown fence"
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
        if is_stored(path):
            raise NotATraceError("not a history: it is a server's store", "", "read it as traces")
        if Path(path).is_dir():
            return [Named(None, cobra.transactions(path, initial, max_bytes))]
        data = open_source(path, max_bytes=max_bytes, keep_going=False).data.tobytes()
        if Path(path).name == "jepsen.log":  # also of a test that never began
            return _logs(data, kind, initial, skip)
        return histories_of(data, kind=kind, initial=initial, skip=skip)
    except TraceError as error:
        raise error.within(path) from None
    except RecursionError:
        raise LimitError(
            "values nested too deeply", "", "check that this file is a history", path
        ) from None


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
    return _is_history(head) or any(map(_holds_history, fences.parts(head)))


def _holds_history(part: fences.Part) -> bool:
    return part.fenced and _is_history(part.text.lstrip()[:_HEAD])


def _is_history(head: bytes) -> bool:
    if _JSON.match(head):
        return _OURS.search(head.partition(b"}")[0]) is not None
    return bool(texts.reader(head) or _EDN.match(head) or jepsen_log.looks_like(head))


def _histories(data: bytes, kind: str | None, initial: Any, skip: Collection[str]) -> list[Named]:
    head = data[:_HEAD].lstrip() or data.lstrip()[:_HEAD]
    if not head:
        raise NotATraceError("empty file", "byte 0", f"expected {_FORMATS}")
    if not _JSON.match(head) and not _EDN.match(head) and fences.has_fence(data):
        if found := _fenced(list(fences.parts(data)), kind, initial, skip):
            return found
        if not _is_history(head):
            raise NotATraceError("no history in any fenced block", "byte 0", f"expected {_FORMATS}")
    return _plain(data, head, kind, initial, skip)


def _fenced(
    parts: list[fences.Part], kind: str | None, initial: Any, skip: Collection[str]
) -> list[Named]:
    """The histories of each block that has any; of several blocks, named by their lines."""
    blocks, remarks = list(filter(_holds_history, parts)), Remarker()
    if len(blocks) > _BLOCKS_MAX:
        raise LimitError(f"{len(blocks):,} blocks", "", f"at most {_BLOCKS_MAX:,} are read")
    others = [part for part in parts if not _holds_history(part)]
    stray = [
        part.line + i
        for part in others
        for i, line in enumerate(part.text.split(b"\n"))
        if _STRAY.match(line)
    ]
    first = f"line {stray[0]}" if stray else ""
    remarks.add(
        len(stray), "event", "left out, outside any block that holds a history", first, lacking=True
    )
    n_lines = sum(bool(line.strip()) for part in others for line in part.text.split(b"\n"))
    remarks.add(n_lines - len(stray), "line", "of Markdown left out")
    found = []
    for text, line, _is_fenced in blocks:
        head = text.lstrip()[:_HEAD]
        for name, history in _plain(b"\n" * (line - 1) + text, head, kind, initial, skip):
            names = filter(None, (f"line {line}" * (len(blocks) > 1), name))
            found.append(Named(", ".join(names) or None, remarks.onto(history)))
    return found


def _plain(
    data: bytes, head: bytes, kind: str | None, initial: Any, skip: Collection[str]
) -> list[Named]:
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
        f"not a history: the file begins with {head[:20]!r}", "byte 0", f"expected {_FORMATS}"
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
        f"not a history: a JSON object with {', '.join(list(first)[:5]) or 'nothing'}",
        "line 1", f"expected {_FORMATS}",
    )  # fmt: skip
