"""Metrics and logs decoded from OTLP messages."""

from __future__ import annotations

from tests.support import fuzz_otlp_protobuf as fuzz

from spanproof.formats.otlp.wire import Wire
from spanproof.table.batches import Batches

EXAMPLES = 40


def wire_of(*messages: bytes) -> Wire:
    wire = Wire.of(list(messages))
    wire.ours = False
    return wire


def read(signal: str, *messages: bytes) -> Batches:
    table = fuzz.DECODERS[signal](wire_of(*messages))
    table.validate()
    return table
