"""Files read through a `FileFeed`, and what must be equal to reading them whole."""

from __future__ import annotations

import pickle
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import patch

from spanproof.errors import SpanproofError
from spanproof.formats.how import How
from spanproof.formats.otlp.protobuf_writer import encode_requests
from spanproof.formats.pieces import content
from spanproof.recording.files import read_files
from spanproof.scale.files import FileFeed
from spanproof.table import Table
from spanproof.table.values import fields


def make_feed(paths, piece_bytes, limit=4 * 2**20, spool=None, **options) -> FileFeed:
    """`limit`: the size from which a message or a JSON value is cut."""
    with patch.object(content, "_LIMIT_MIN", limit):
        return FileFeed(paths, How(**options), piece_bytes, spool)


def read_feed(feed):
    """(the readings of all tasks, those of `join`), the tasks on a copy as in another process."""
    copy = pickle.loads(pickle.dumps(feed))
    tasks = [list(copy.read(SimpleNamespace(number=n))) for n in range(len(feed.input_numbers))]
    emptied = [[replace(reading, table=Table.empty()) for reading in own] for own in tasks]
    return [reading for own in tasks for reading in own], feed.join(
        pickle.loads(pickle.dumps(emptied))
    )


def records(tables):
    """Each record in order, encoded, with its resource and its scope."""

    def split(message, number):
        found = fields(message)
        others = [field for field in found if field[:2] != (number, 2)]
        return [(others, field[2]) for field in found if field[:2] == (number, 2)]

    filled = [table for table in tables if len(table)]
    return [
        (resource, scope, record)
        for request in (encode_requests(filled[0].concat(filled)) if filled else ())
        for _unknown, group in split(request, 1)
        for resource, scoped in split(group, 2)
        for scope, record in split(scoped, 2)
    ]


def outcome(read):
    """What reading gives, as data that can be compared: `read` returns (pieces, whole files)."""
    try:
        pieces, files = read()
    except SpanproofError as error:
        return {"error": str(error)}
    return {
        **{
            signal: records(getattr(piece, signal) for piece in pieces)
            for signal in ("table", "metrics", "logs")
        },
        "dialects": [d for p in pieces for d in p.table.numbers("spans", "dialect").tolist()],
        **{
            name: [getattr(file, name) for file in files]
            for name in ("path", "format", "compression", "stored_bytes", "notes", "signals")
        },
        "left_out": [str(error) for file in files for error in file.left_out],
    }


def read_whole(paths, **options):
    return outcome(lambda: (read_files(paths, How(**options)),) * 2)


def read_in_pieces(paths, piece_bytes, limit=4 * 2**20, **options):
    return outcome(lambda: read_feed(make_feed(paths, piece_bytes, limit, **options)))
