"""Entries → streams: the lines that one prefix or one log file has, across its rotated files."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import chain
from pathlib import PurePath
from typing import Final, NamedTuple

from spanproof.formats.journals.observations import Entry
from spanproof.journal.signs import Shows

BLUR_NS: Final = 10**9
"""Times this close have no order: the Raft lines of etcd 3.4 have whole seconds."""
# What logrotate, lumberjack, Consul and people add to the name of an older file.
_ROTATED: Final = re.compile(
    r"(?<=\.log)[._-].*|[._-](?:\d{4}-\d\d-\d\d[T\d.:-]{0,20}|\d{8,20}|prev(?:ious)?|old)(?=\.log)"
)


class Stream(NamedTuple):
    """`prefix` may be "". `name` is the prefix, or else the file's name up to its first dot."""

    prefix: str
    name: str
    entries: list[Entry]


def find_period(entries: Sequence[Entry]) -> tuple[int, int] | None:
    """Return the first and the last time; None if the lines have none."""
    times = [entry.time_ns for entry in entries if entry.time_ns]
    return (min(times), max(times)) if times else None


def split_streams(entries: Sequence[Entry]) -> list[Stream]:
    """Files continue each other if they have one prefix or one name, and follow in time.

    So does a later copy of a file, in any folder. The lines that it repeats are left out.
    """
    pieces: defaultdict[tuple[str, str], list[Entry]] = defaultdict(list)
    for entry in entries:
        pieces[entry.path, entry.message.server].append(entry)
    periods = {key: find_period(piece) or (0, 0) for key, piece in pieces.items()}
    # By prefix or name: each stream, with its latest file.
    families: defaultdict[tuple[str, str], list[tuple[Stream, list[Entry]]]] = defaultdict(list)
    for path, prefix in sorted(pieces, key=periods.__getitem__):
        piece, file = pieces[path, prefix], PurePath(path)
        family = families[prefix, "" if prefix else _ROTATED.sub("", file.name)]
        for at, (stream, latest) in enumerate(family):
            if (rest := _find_continuation(latest, piece)) is not None:
                stream.entries.extend(rest)
                family[at] = stream, max(latest, piece, key=lambda own: own[-1].time_ns)
                break
        else:
            name = prefix or file.name.partition(".")[0]
            family.append((Stream(prefix, name, list(piece)), piece))
    return [stream for stream, _latest in chain(*families.values())]


def _find_continuation(latest: list[Entry], piece: list[Entry]) -> list[Entry] | None:
    """Return what the piece adds to a stream's latest file; None if it is of another stream."""
    before, after = find_period(latest), find_period(piece)
    if before is None or after is None:
        return None
    if after[0] <= before[1]:
        known = {entry.message.text for entry in latest}
        shared = [e for e in piece if e.time_ns <= before[1] and not e.shows(Shows.END)]
        if shared and all(entry.message.text in known for entry in shared):
            return [e for e in piece if e.shows(Shows.END) or e.message.text not in known]
    # Folders may stand for nodes, and the log of a quiet node can end before another begins.
    is_beside = PurePath(latest[0].path).parent == PurePath(piece[0].path).parent
    follows = after[0] >= before[1] - BLUR_NS
    return piece if follows and (piece[0].message.server or is_beside) else None
