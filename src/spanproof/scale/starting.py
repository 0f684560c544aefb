"""Starts an engine, and gives it a feed of the source."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from spanproof.errors import UsageError
from spanproof.formats.how import How
from spanproof.formats.source import is_remote
from spanproof.order import Order
from spanproof.recording import Recording
from spanproof.recording.contents import readings_of
from spanproof.recording.files import expand, plainly_paths, read_files, refuse_query
from spanproof.scale.engine import Engine
from spanproof.scale.feed import Feed
from spanproof.scale.files import FileFeed
from spanproof.scale.held import HeldFeed
from spanproof.scale.options import Choice, format_size
from spanproof.scale.parted import Parted
from spanproof.scale.switching import has_pipes

if TYPE_CHECKING:
    from spanproof.scale.local.budget import Budget

_PIECES_PER_TASK: Final = 6  # reading a piece and cutting it takes several times its table


@contextmanager
def open_on_engine(
    recording: Recording, choice: Choice, reason: str = ""
) -> Iterator[Recording | Parted]:
    """`recording` has not been read. `reason` says why the engine is used without being named."""
    if isinstance(recording.source, Order):
        raise UsageError("an Order cannot be cut into parts", "pass its table instead")
    with ExitStack() as stack:
        if choice.engine == "spark":
            from spanproof.scale.spark.engine import spark_engine

            spark = spark_engine(choice.master, choice.memory, progress=recording.how.announce)
            engine: Engine = stack.enter_context(spark)
            feed, _key = _make_feed(recording, engine.task_bytes, choice, stack)
        else:
            engine, feed = _start_local(recording, choice, reason, stack)
        yield _open_feed(engine, feed, recording, choice)


@contextmanager
def open_dataframe(frame: Any, settings: Recording, choice: Choice) -> Iterator[Recording | Parted]:
    """On the session of the DataFrame. `settings` has `config`, the trace and the options."""
    from spanproof.scale.spark.dataframe import DataFrameFeed
    from spanproof.scale.spark.engine import spark_engine

    with spark_engine(None, choice.memory, frame.sparkSession, settings.how.announce) as engine:
        yield _open_feed(engine, DataFrameFeed(frame, engine, settings.how), settings, choice)


@contextmanager
def open_local_feed(recording: Recording, budget: Budget) -> Iterator[tuple[Engine, Feed]]:
    """For work that needs no parts, and is not resumed. `recording` has not been read."""
    from spanproof.scale.local import LocalEngine

    with ExitStack() as stack:
        feed, _key = _make_feed(recording, budget.task_bytes, Choice(), stack)
        engine = stack.enter_context(LocalEngine(budget, progress=recording.how.announce))
        yield engine, _refine_feed(engine, feed, recording.how)


def _start_local(
    recording: Recording, choice: Choice, reason: str, stack: ExitStack
) -> tuple[Engine, Feed]:
    if sys.platform == "win32":
        raise UsageError("the local engine needs Linux or macOS", "use --engine memory, or WSL")
    from spanproof.scale.local import LocalEngine, plan_budget

    how, budget = recording.how, plan_budget(choice.memory)
    notify: Callable[[str], None] = choice.notify or how.warn or (lambda _message: None)
    if reason:
        notify(f"{reason}; switching to --engine local --memory {_spell(budget.memory)}")
    feed, key = _make_feed(recording, budget.task_bytes, choice, stack)
    engine = LocalEngine(budget, key=key, spill=choice.spill, progress=how.announce, notify=notify)
    stack.enter_context(engine)
    if feed.table_bytes > budget.task_bytes:
        engine.warn_of_spill_in_memory()
    return engine, feed


def _spell(n_bytes: int) -> str:
    return format_size(n_bytes).replace(" ", "")


def _make_feed(
    recording: Recording, task_bytes: int, choice: Choice, stack: ExitStack
) -> tuple[Feed, str | None]:
    """The feed, and a key that is the same for the same input, if it can be read again."""
    source, how, piece_bytes = recording.source, recording.how, task_bytes // _PIECES_PER_TASK
    if how.monitor is not None:  # a reader only asks whether there is one
        how = replace(how, monitor="")
    if not plainly_paths(source):
        return HeldFeed(readings_of(source, False, how)), None
    if any(map(_needs_whole_reading, expand(source))):
        return HeldFeed(read_files(source, how, recording.trace)), None
    if has_pipes(source):
        return FileFeed(source, how, piece_bytes, make_spool(choice, stack), recording.trace), None
    spool = choice.spill  # its files there have no names
    feed = FileFeed(source, how, piece_bytes, spool, recording.trace)
    if how.monitor is not None or how.log_map:  # their files may have changed
        return feed, None
    return feed, f"{Path.cwd()} {feed.fingerprint}"


def _needs_whole_reading(path: str) -> bool:
    if not is_remote(path):
        return False
    from spanproof.sources.reading import is_plain_file

    return not is_plain_file(path)


def make_spool(choice: Choice, stack: ExitStack) -> str:
    """A private directory for temporary files, which lasts as long as the stack."""
    from spanproof.scale.local.directory import claim_directory, find_parent

    directory = claim_directory(find_parent(choice.spill), os.urandom(12).hex())
    stack.callback(directory.remove)
    return directory.path


def _refine_feed(engine: Engine, feed: Feed, how: How) -> Feed:
    """Without the copies in stores, and with only what the filter selects."""
    if isinstance(feed, FileFeed) and feed.has_stored:
        from spanproof.scale.copies import DistinctFeed

        feed = DistinctFeed(feed, engine)
    if how.where and not isinstance(feed, HeldFeed):  # which was filtered when it was read
        from spanproof.scale.selecting import SelectedFeed

        refuse_query(how)
        feed = SelectedFeed(feed, engine, how.where)
    return feed


def _open_feed(
    engine: Engine, feed: Feed, settings: Recording, choice: Choice
) -> Recording | Parted:
    feed = _refine_feed(engine, feed, settings.how)
    if not settings.trace:
        return Parted(engine, feed, config=settings.config, how=settings.how, n_parts=choice.parts)
    from spanproof.scale.one_trace import read_trace

    return settings.read_by(lambda: read_trace(engine, feed, settings.trace))
