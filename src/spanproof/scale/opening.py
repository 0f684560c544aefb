"""Opens a source in memory or on an engine, as the arguments and the size of the input decide."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Literal, TypeVar, Unpack

from spanproof.recording import Options, Recording, Source
from spanproof.scale.options import Scaling, validate

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

T = TypeVar("T")
Names = str | Literal[False] | None


def run_opened(
    work: Callable[[Recording | Parted], T],
    source: Source,
    *,
    names: Names = False,
    trace: str = "",
    scaling: Scaling | None = None,
    **options: Unpack[Options],
) -> T:
    """Return `work(recording)`, where the recording is as in `opened`.

    Prefer this to `opened`: if no engine was named and memory runs out, it can repeat the work on
    the local engine.
    """
    with opened(source, names=names, trace=trace, scaling=scaling, **options) as recording:
        return work(recording)


@contextmanager
def opened(
    source: Source,
    *,
    names: Names = False,
    trace: str = "",
    scaling: Scaling | None = None,
    **options: Unpack[Options],
) -> Iterator[Recording | Parted]:
    """The source as a `Recording` or in parts. The engine and its files last as long as the block.

    A source that is a `Recording` brings its own names, trace and options. One trace is always
    given as a `Recording`. Raises UsageError.
    """
    choice = validate(scaling or {}, is_dataframe=is_dataframe(source))
    if is_dataframe(source):
        from spanproof.scale.starting import open_dataframe

        with open_dataframe(source, names, trace, choice, options) as parted:
            yield parted
        return
    recording = _recording_of(source, names, trace, options)
    if choice.engine in (None, "memory"):
        yield recording
        return
    from spanproof.scale.starting import open_on_engine

    with open_on_engine(recording, choice) as parted:
        yield parted


def is_dataframe(source: Any) -> bool:
    """Whether it is a DataFrame of Spark, without importing Spark."""
    return any(
        kind.__name__ == "DataFrame" and kind.__module__.startswith("pyspark.")
        for kind in type(source).__mro__
    )


def _recording_of(source: Source, names: Names, trace: str, options: Options) -> Recording:
    if not isinstance(source, Recording):
        return Recording(source, names=names, trace=trace, **options)
    recording = Recording.of(source, names, **options)
    if trace:
        recording = Recording(recording.source, names=recording.names, trace=trace)
        recording.how = source.how
    return recording
