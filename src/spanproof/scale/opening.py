"""Opens a source in memory or on an engine, as the arguments and the size of the input decide."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import TYPE_CHECKING, Any, Final, Literal, TypeGuard, TypeVar, Unpack

from spanproof.errors import LimitError
from spanproof.recording import Options, Recording, Source
from spanproof.recording.files import plainly_paths
from spanproof.scale.options import Choice, Scaling, validate

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

T = TypeVar("T")
Config = str | Literal[False] | None

_SMALL_TABLE: Final = 32 * 10**6  # bytes: below this, nobody asks how much memory is free


def run_opened(
    work: Callable[[Recording | Parted], T],
    source: Source | Parted,
    *,
    config: Config = None,
    trace: str = "",
    scaling: Scaling | None = None,
    **options: Unpack[Options],
) -> T:
    """Return `work(recording)`, where the recording is as in `opened`.

    Prefer this to `opened`: if no engine was named and the input turns out to be too large for the
    memory, it repeats the work on the local engine.
    """
    with opened(source, config=config, trace=trace, scaling=scaling, **options) as recording:
        choice = validate(scaling or {})
        if choice.engine or recording is source or not _may_switch(recording):
            return work(recording)
        try:
            result = work(recording)
            if not (recording.ran_out_of_memory and (reason := _explain(recording, MemoryError()))):
                return result
            del result
        except (MemoryError, LimitError) as error:
            if not (reason := _explain(recording, error)):
                raise
    recording = Recording(
        recording.source, config=config, trace=trace, **options
    )  # frees the old one
    with _open(recording, choice, reason) as parted:
        return work(parted)


def _explain(recording: Recording, error: MemoryError | LimitError) -> str:
    from spanproof.scale.switching import explain_failure

    return explain_failure(recording, error)


@contextmanager
def opened(
    source: Source | Parted,
    *,
    config: Config = None,
    trace: str = "",
    scaling: Scaling | None = None,
    **options: Unpack[Options],
) -> Iterator[Recording | Parted]:
    """The source as a `Recording` or in parts. The engine and its files last as long as the block.

    A source that is a `Recording` brings its settings and options, and stays in memory unless an
    engine is named. One trace is always given as a `Recording`. Raises UsageError.
    """
    choice = validate(scaling or {}, is_dataframe=is_dataframe(source))
    if _is_parted(source):
        yield source
    elif is_dataframe(source):
        from spanproof.scale.starting import open_dataframe

        settings = Recording([], config=config, trace=trace, **options)
        with open_dataframe(source, settings, choice) as parted:
            yield parted
    else:
        recording, reason = _recording_of(source, config, trace, options), ""
        if choice.engine is None and not isinstance(source, Recording):
            reason = find_reason_to_switch(recording)
        if choice.engine in (None, "memory") and not reason:
            yield recording
        else:
            with _open(recording, choice, reason) as parted:
                yield parted


def is_dataframe(source: Any) -> bool:
    """Whether it is a DataFrame of Spark, without importing Spark."""
    return any(
        kind.__name__ == "DataFrame" and kind.__module__.startswith("pyspark.")
        for kind in type(source).__mro__
    )


def _is_parted(source: object) -> TypeGuard[Parted]:
    module = sys.modules.get("spanproof.scale.parted")
    return module is not None and isinstance(source, module.Parted)


def _open(
    recording: Recording, choice: Choice, reason: str
) -> AbstractContextManager[Recording | Parted]:
    from spanproof.scale.starting import open_on_engine

    return open_on_engine(recording, choice, reason)


def _recording_of(source: Any, config: Config, trace: str, options: Options) -> Recording:
    if not isinstance(source, Recording):
        return Recording(source, config=config, trace=trace, **options)
    recording = Recording.of(source, config, **options)
    if trace:
        recording = Recording(recording.source, config=recording.config, trace=trace)
        recording.how = source.how
    return recording


def _may_switch(recording: Recording | Parted) -> TypeGuard[Recording]:
    """Logs of text are read whole on any engine."""
    if not isinstance(recording, Recording):
        return False
    how = recording.how
    is_text = any(each is not None for each in (how.monitor, how.log_map, how.log_regex))
    return plainly_paths(recording.source) and not is_text and sys.platform != "win32"


def find_reason_to_switch(recording: Recording) -> str:
    """Why its files do not fit in memory, by an estimate; or ""."""
    from spanproof.recording.sizes import estimate_table_bytes

    if not (_may_switch(recording) and plainly_paths(paths := recording.source)):
        return ""
    if (table_bytes := estimate_table_bytes(paths, recording.trace)) < _SMALL_TABLE:
        return ""
    from spanproof.scale.switching import explain_size

    return explain_size(paths, recording.how, table_bytes)
