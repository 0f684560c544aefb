"""Scenarios of supervisors, a JSON object a line → what happened, a JSON object a line."""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.source import open_source
from spanproof.runtime.actors.scenarios import Scenario, play


def supervise(path: str, *, max_bytes: int | None = None) -> Iterator[bytes]:
    """Play each scenario of a file ("-": standard input) on virtual time.

    Yields a line for each, in order, as soon as it was played. Raises TraceError with the line
    of a scenario that is none, UsageError where there is no such file.
    """
    lines = open_source(path, max_bytes=max_bytes).data.tobytes().split(b"\n")
    decoder, encoder = msgspec.json.Decoder(Scenario), msgspec.json.Encoder()
    for number, line in enumerate(lines, 1):
        if not line.strip():
            continue
        try:
            outcome = play(decoder.decode(line))
        except LimitError as error:
            raise LimitError(error.found, f"line {number}", error.hint, path) from None
        except UsageError as error:
            raise TraceError(error.message, f"line {number}", error.hint, path) from None
        except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
            hint = "a scenario is a JSON object on one line: spanproof run supervisor --help"
            raise TraceError(f"invalid scenario: {error}", f"line {number}", hint, path) from None
        yield encoder.encode(outcome) + b"\n"
