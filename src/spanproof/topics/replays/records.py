"""The records of `dev --races` in a recording."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import msgspec

from spanproof.findings.replays import BY_HARM, RECORD, Record
from spanproof.recording import Recording
from spanproof.table.grouping import rows_where


class Stored(NamedTuple):
    """`record` is None if it cannot be read."""

    row: int
    service: str
    record: Record | None


def list_records(recording: Recording) -> Iterator[Stored]:
    if not recording.mentions(RECORD):
        return
    attributes, services = recording.call_attributes, recording.requests.service
    for row in rows_where(attributes.has((RECORD,))).tolist():
        try:
            record = msgspec.json.decode(attributes.texts((RECORD,)).at(row), type=Record)
        except (msgspec.DecodeError, UnicodeError):
            record = None
        if record and record.proof and record.proof.code not in BY_HARM:
            record = None
        yield Stored(row, services.at(row), record)
