"""Paths, or a table → the critical paths of the traces in it, as a report."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Unpack

from spanproof.calls.paths import Until, validate_ending
from spanproof.errors import UsageError
from spanproof.recording import Recording, Source
from spanproof.scale.opening import run_opened
from spanproof.scale.options import ScalingOptions, split_options
from spanproof.topics.speed.critical.analysis import analyse_paths
from spanproof.topics.speed.critical.digest import Question
from spanproof.topics.speed.critical.report import CriticalPathReport
from spanproof.topics.speed.critical.what_if import parse_change

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted


def critical_path(
    source: Source,
    *,
    trace: str = "",
    until: Until = "root",
    across: bool = False,
    what_if: str | Iterable[str] = (),
    correct_skew: bool = False,
    keep_waits: bool = False,
    config: str | None = None,
    **options: Unpack[ScalingOptions],
) -> CriticalPathReport:
    """Find the critical paths in files, directories and globs, or in a table.

    Files are normalised as in `check`. Operations are span names. The report's `labelled` is the
    same report by label, which names a call's peer, route, statement or model.

    - `trace`: a prefix of the id of the only trace to analyse. For a single trace, the report has
      each segment of the path, and the slack and drag of every span.
    - `until`: "root" follows what the root span of each trace waited for. "last" follows what led
      to the last end in the trace, across asynchronous edges.
    - `across`: with "last", also follow links into other traces.
    - `what_if`: estimate how much sooner the roots would have ended. "SERVICE · OPERATION=50%" or
      "OPERATION=50%" removes half of that operation's own time.
    - `correct_skew`: subtract the clocks' offsets first, as `convert` does. Without it, the report
      counts the spans that clock offsets put in the wrong order.
    - `keep_waits`: keep spans that only wait (for the client or a message, heartbeats, open
      streams). By default they are left out and listed in `waits`, unless nothing else took time.
    - `config`: the settings file to use instead of the project's.

    The engine is chosen as in `check`. In parts, the report lists only the 1,000 longest traces,
    and `across` and `correct_skew` need all spans to fit in the memory of one task.

    Raises UsageError and TraceError as `check` does, UsageError for an operation that does not
    occur, and LimitError for what is too large for the engine.
    """
    asked = (what_if,) if isinstance(what_if, str) else tuple(what_if)
    if asked and until != "root":
        raise UsageError("--what-if cannot be combined with --until last", "remove --until last")
    if trace and across:
        raise UsageError("--across needs the other traces too", "remove --trace")
    validate_ending(until, across=across)
    changes = [*map(parse_change, asked)]
    question = Question(trace, until, across, changes, correct_skew, keep_waits)
    scaling, reading = split_options(options)
    return run_opened(partial(_answer, question), source, config=config, scaling=scaling, **reading)


def _answer(question: Question, recording: Recording | Parted) -> CriticalPathReport:
    n_left_out = len(recording.left_out)
    if isinstance(recording, Recording):
        recording = recording.in_spans
        recording.how.announce(f"finding the critical paths of {len(recording.spans):,} spans")
    return replace(recording.run(analyse_paths(question)), left_out=n_left_out)
