"""From paths to files, each read: directories, globs, standard input; several at a time."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from glob import glob, has_magic
from pathlib import Path
from time import time_ns
from typing import Final, TypeGuard, TypeVar

from spanproof.errors import EmptyFileError, NotATraceError, SpanproofError, TraceError, UsageError
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.readers import read_file
from spanproof.formats.reading import SEGMENT, STORE, Reading
from spanproof.formats.source import has_store, is_remote, is_stored, locate
from spanproof.table import Table

_WARNINGS_MAX: Final = 5  # for one file
SPILL_NAME: Final = r"spanproof-[0-9a-f]{24}-[0-9a-f]+"
"""The directories of the local engine, which are no input even if they lie in one."""
_NO_INPUT: Final = re.compile(rf"(?s)\..*|lost\+found|{SPILL_NAME}")

T = TypeVar("T")
OnePath = str | os.PathLike[str]
Paths = OnePath | Iterable[OnePath]
"""One path (a file, a directory, a glob, any of these as a URI, a URL, "-") or several."""


def plainly_paths(source: object) -> TypeGuard[Paths]:
    """Whether it is a path, or a list that begins with one; JSON text is none."""
    if isinstance(source, str):
        return not re.match(r'[\s\[]*+\{\s*+"', source)
    if isinstance(source, list) and not source:
        return True  # no files, which is told when they are read
    first = source[0] if isinstance(source, list | tuple) and source else source
    return isinstance(first, str | os.PathLike)


def expand(paths: Paths) -> list[str]:
    """Files named, found in directories (all of them, below too), or matched by globs; sorted.

    A server's directory counts as one file. Hidden files are passed over. Raises UsageError
    where a name leads to nothing.
    """
    return [path for path, _found in list_files(paths)]


def each_alone(paths: Paths, ask: Callable[[str], T]) -> Iterator[T | TraceError]:
    """What `ask` says of each file, or why it cannot be read.

    One that was found, not named, and is no trace is skipped, unless all are.
    """
    n_skipped = 0
    files = list_files(paths)
    for path, found in files:
        try:
            refuse_prose(path, found=found)
            yield ask(path)
        except TraceError as error:
            is_other = found and isinstance(error, NotATraceError)
            n_skipped += is_other
            if not is_other or n_skipped == len(files):
                yield error if error.path else error.within(str(path))


def refuse_prose(path: str, *, found: bool) -> None:
    """The example in a README is no part of the run that lies beside it."""
    if found and path.lower().endswith(".md"):
        raise NotATraceError("not a trace: Markdown", "", "name the file to read it", str(path))


def list_files(paths: Paths) -> list[tuple[str, bool]]:
    """(file, whether it was found rather than named)."""
    files: list[tuple[str, bool]] = []
    several = list(paths) if isinstance(paths, Iterable) and not isinstance(paths, str) else [paths]
    if strange := [one for one in several if not isinstance(one, str | os.PathLike)]:
        raise UsageError(f"expected a path, not {type(strange[0]).__name__}", "name files")
    names = [locate(os.fspath(one)) for one in several]
    if not all(names) or not names:
        raise UsageError("no file is named", "name a file, a directory, a glob, or -")
    for path in names:
        if not (found := _find(path)):
            raise UsageError(f"{path}: no files", "name a file, a directory with files, or a glob")
        files += found
    return files


def _find(path: str) -> list[tuple[str, bool]]:
    if is_remote(path):
        return [(path, False)]
    if "://" in path:
        from spanproof.formats.storage import Uri, list_objects

        if isinstance(path, Uri):
            return list_objects(path)
    named = Path(path)
    if path == "-" or not (named.is_dir() or has_magic(path)) or named.is_file():
        if path != "-" and named.is_file() and has_store(named.parent) and not is_stored(path):
            raise UsageError(f"{path} is part of a server's store", f"name {named.parent}")
        return [(path, False)]
    if named.is_dir():
        return [(path, False)] if has_store(named) else [(str(p), True) for p in _walk(named)]
    matched = glob(path, recursive=True)  # noqa: PTH207 - Path.glob takes no absolute one
    stores = {Path(p) for p in matched if has_store(Path(p))}
    return [
        (p, True)
        for p in sorted(matched)
        if Path(p) in stores or (Path(p).is_file() and stores.isdisjoint(Path(p).parents))
    ]


def _walk(directory: Path) -> Iterator[Path]:
    """Its files and stores, below it too. Raises UsageError for one that cannot be listed."""
    return _walk_within(directory, [directory.resolve()])


def _walk_within(directory: Path, roots: list[Path]) -> Iterator[Path]:
    """`roots` are the trees that are being read. A link to another one adds it."""
    try:
        entries = [(path, path.is_dir()) for path in sorted(directory.iterdir())]
    except FileNotFoundError:  # it was removed just now
        return
    except PermissionError as error:
        hint = "let your user read it, or name the other files"
        raise UsageError(f"{directory}: {error.strerror}", hint) from None
    for path, is_folder in entries:
        if _NO_INPUT.fullmatch(path.name):
            continue
        if not is_folder:
            if path.is_file():
                yield path
        elif has_store(path):
            yield path
        elif not path.is_symlink():
            yield from _walk_within(path, roots)
        elif _is_apart(target := path.resolve(), roots):
            roots.append(target)
            yield from _walk_within(path, roots)


def _is_apart(folder: Path, roots: list[Path]) -> bool:
    """Whether it is read as part of none of these trees, and lies above none."""
    ways = (folder.relative_to(root).parts for root in roots if folder.is_relative_to(root))
    is_read = any(not any(map(_NO_INPUT.fullmatch, way)) for way in ways)
    return not (is_read or any(root.is_relative_to(folder) for root in roots))


def is_whole_id(trace: str) -> bool:
    """Whether it is a whole trace id, which an index can look up, rather than its beginning."""
    return bool(trace and re.fullmatch(r"[0-9a-fA-F]{32}", trace))


def can_look_up(source: object, trace: str) -> bool:
    """Whether the source is nothing but stores, segments and backends, which find that trace."""
    return (
        bool(trace)
        and plainly_paths(source)
        and all(is_backend(p) or (is_whole_id(trace) and is_stored(p)) for p in expand(source))
    )


def is_backend(path: str) -> bool:
    """Whether a located path is a trace backend, or the page of a trace in one."""
    if not is_remote(path):
        return False
    from spanproof.sources.reading import find_backend

    return find_backend(path) is not None


def read_files(paths: Paths, how: How = AS_USUAL, trace: str = "") -> list[Reading]:
    """Every file that the paths lead to, read in parallel by threads (kernels hold no lock).

    Each is told of as it is done, in order. A file that was found, not
    named, and is no trace (a README, an empty log) is passed over, with the note
    "not_a_trace". With `keep_going`, a file that cannot be read at all is left out. Raises
    the first error otherwise, and always where nothing could be read.

    What servers have stored is read without its copies. Of stores and backends, the traces other
    than `trace` may be missing. The filter of `how` applies to all files together.
    """
    files = list_files(paths)
    if how.where and any(is_backend(path) for path, _found in files):
        how = replace(how, where=how.where.fix_times(time_ns()))
    else:
        refuse_query(how)
    results: list[Reading | TraceError] = []
    attempts = _attempts(files, how, trace)
    with closing(attempts):  # not when it is collected, which one of its own threads may do
        for (path, found), result in zip(files, attempts, strict=True):
            if isinstance(result, Reading):
                how.announce(f"read {path}: {len(result.table):,} spans")
                results.append(result)
            elif may_skip(result, how, found=found):
                results.append(result)
            else:
                raise result
    return apply_filter(conclude(files, _drop_copies(results), how), how)


def refuse_query(how: How) -> None:
    """For input that comes from no backend. Raises UsageError."""
    if how.where and how.where.query:
        raise UsageError("--query is TraceQL, which only Tempo runs", "add --from tempo=URL")


def apply_filter(readings: list[Reading], how: How) -> list[Reading]:
    """The inputs with what `how.where` selects. Raises UsageError."""
    if how.where is None:
        return readings
    from spanproof.sources.selecting import select

    return select(readings, how.where)


def _drop_copies(results: list[Reading | TraceError]) -> list[Reading | TraceError]:
    """A retry may lie in another segment than the first attempt, or with another server."""
    stored = {
        i: read
        for i, read in enumerate(results)
        if isinstance(read, Reading) and read.format in (STORE, SEGMENT)
    }
    if not stored:
        return results
    from spanproof.formats.store.input import without_copies
    from spanproof.table.copies import find_copies

    copies = dict(zip(stored, find_copies([read.mixed for read in stored.values()]), strict=True))
    return [
        without_copies(stored[i], copies[i]) if i in stored else r for i, r in enumerate(results)
    ]


def may_skip(error: SpanproofError, how: How, *, found: bool) -> TypeGuard[TraceError]:
    """Whether the other files are read although one raised this error."""
    is_other = isinstance(error, NotATraceError if found else EmptyFileError)
    return isinstance(error, TraceError) and (is_other or how.keep_going)


def conclude(
    files: Sequence[tuple[str, bool]], results: Sequence[Reading | TraceError], how: How
) -> list[Reading]:
    """A reading for each file, an empty one if it was skipped. Warns of what is missing.

    Raises the first error if every file was skipped. A named file may be empty only among logs,
    which rotation leaves so.
    """
    errors = [result for result in results if isinstance(result, TraceError)]
    if len(errors) == len(files):
        raise errors[0]
    has_logs = any(isinstance(result, Reading) and result.has_events for result in results)
    readings = []
    for (path, found), result in zip(files, results, strict=True):
        is_other = found and isinstance(result, NotATraceError)
        is_rotated = has_logs and isinstance(result, EmptyFileError)
        if isinstance(result, Reading):
            readings.append(result)
        elif is_other or is_rotated:
            readings.append(_nothing(path, None))
        elif how.keep_going:
            readings.append(_nothing(path, result))
        else:
            raise result
    for reading in readings:
        _warn_of_gaps(reading, how)
    return readings


def _warn_of_gaps(reading: Reading, how: How) -> None:
    if how.warn is None:
        return
    sentences = reading.describe_skipped()
    for error in reading.left_out[:_WARNINGS_MAX]:
        sentences.append("left out: " + ": ".join(filter(None, (error.place, error.found))))
    if (n_more := len(reading.left_out) - _WARNINGS_MAX) > 0:
        sentences.append(f"left out: {n_more:,} more; spanproof info lists them")
    for sentence in sentences:
        how.warn(f"{reading.path}: {sentence}")


def _attempts(
    files: Sequence[tuple[str, bool]], how: How, trace: str
) -> Generator[Reading | SpanproofError]:
    """What reading each file gives, in order, several at a time; one needs no threads."""

    def attempt(file: tuple[str, bool]) -> Reading | SpanproofError:
        path, found = file
        try:
            refuse_prose(path, found=found)
            if is_remote(path):
                from spanproof.sources.reading import read_remote

                return read_remote(path, how, trace)
            return read_file(path, how, trace if is_whole_id(trace) else "")
        except SpanproofError as error:
            return error

    if len(files) == 1 or any(is_remote(path) for path, _found in files):  # Ctrl-C stops a fetch
        yield from map(attempt, files)
        return
    from concurrent.futures import ThreadPoolExecutor

    pool = ThreadPoolExecutor(max_workers=min(len(files), os.cpu_count() or 1, 8) or 1)
    try:
        yield from pool.map(attempt, files)
    finally:
        pool.shutdown(cancel_futures=True)


def _nothing(path: str, error: TraceError | None) -> Reading:
    """A file of which nothing was read: broken, or (no error) something else than traces."""
    from spanproof.formats.storage import stamp_of

    return Reading(
        path=str(path),
        format="",
        compression="",
        stored_bytes=stamp_of(path)[0] if path != "-" and not is_remote(path) else 0,
        table=Table.empty(),
        notes=Counter() if error else Counter({"not_a_trace": 1}),
        left_out=(error,) if error else (),
    )
