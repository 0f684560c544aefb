"""The records of `dev --races` in a recording."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import msgspec

from spanproof.findings.races import BY_HARM
from spanproof.findings.replays import FORMAT, RECORD, Format, Record
from spanproof.recording import Recording
from spanproof.table.grouping import rows_where


class Stored(NamedTuple):
    """`record` is None if it cannot be read, as in a `format` of a later version."""

    row: int
    service: str
    record: Record | None
    format: int


def list_records(recording: Recording) -> Iterator[Stored]:
    if not recording.mentions(RECORD):
        return
    attributes, services = recording.call_attributes, recording.requests.service
    for row in rows_where(attributes.has((RECORD,))).tolist():
        yield Stored(row, services.at(row), *_decode(attributes.texts((RECORD,)).at(row)))


def _decode(text: str) -> tuple[Record | None, int]:
    try:
        if (number := msgspec.json.decode(text, type=Format).format) != FORMAT:
            return None, number
        record = msgspec.json.decode(text, type=Record)
    except (msgspec.DecodeError, UnicodeError):
        return None, FORMAT
    is_known = not record.proof or record.proof.code in BY_HARM
    return record if is_known else None, FORMAT
