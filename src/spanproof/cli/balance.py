"""`spanproof check CONFIG LOG METRICS`: whether the input is a Collector's own, and its answer."""

from __future__ import annotations

import argparse
import os
import stat
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from spanproof.cli.answers import Answer, Forms, Output, as_text
from spanproof.cli.progress import doing
from spanproof.errors import NotATraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.formats.collector_files import (
    PACKED_HEAD_BYTES,
    File,
    identify,
    may_be_collectors,
    may_hold_spans,
    search,
)
from spanproof.guards.pipes import open_input, peek, substitute

_FOR_OTHER_INPUT: Final = ("monitor", "log_regex", "log_map", "trace")
_FOR_FINDINGS: Final = ("only", "ignore", "baseline", "write_baseline", "checks")


def answer_or(args: argparse.Namespace, outputs: Sequence[Output], check: Callable[[], int]) -> int:
    """The answer for a Collector's own files; for any other input, that of `check`."""
    if any(getattr(args, option, None) for option in _FOR_OTHER_INPUT):
        return check()
    with ExitStack() as stack:
        files = [one._replace(max_bytes=args.max_bytes) for one in _identify(args.paths, stack)]
        files = _open_if_scraped(files)
        if _is_collectors(files, keep_going=args.keep_going):
            return _answer(args, outputs, _search(files))
        try:
            return check()
        except NotATraceError:
            if not (files := _reconsider(files)):
                raise
        return _answer(args, outputs, files)


def _identify(names: Sequence[str], stack: ExitStack) -> list[File]:
    """A pipe can be read once, so it is copied, but only if something shows that it is ours.

    Only the first pipe is looked into: its writer may have to finish before it opens the next.
    """
    pipes = [name for name in dict.fromkeys(names) if name == "-" or _is_pipe(name)]
    files = {name: identify(name, Path(name)) for name in names if name not in pipes}
    if pipes and (any(map(_holds_no_traces, files.values())) or _begins_as_ours(pipes[0], stack)):
        files |= {name: identify(name, _copy(name, stack)) for name in pipes}
    return [files.get(name, File(name, Path(name), "other")) for name in dict.fromkeys(names)]


def _holds_no_traces(file: File) -> bool:
    if file.kind != "log":
        return file.is_collectors
    doing(f"looking for spans in {_describe(file.name)}")
    return not may_hold_spans(file)


def _is_pipe(name: str) -> bool:
    try:
        return stat.S_ISFIFO(Path(name).stat().st_mode)
    except (OSError, ValueError):
        return False


def _describe(name: str) -> str:
    return "standard input" if name == "-" else name


def _begins_as_ours(pipe: str, stack: ExitStack) -> bool:
    doing(f"reading {_describe(pipe)}")  # the first bytes may take long to come
    try:
        return may_be_collectors(peek(pipe, PACKED_HEAD_BYTES, stack))
    except (OSError, ValueError):  # the reader of traces says what is wrong
        return False


def _copy(name: str, stack: ExitStack) -> Path:
    """The reader of traces then gets the copy, in case it holds spans after all."""
    from shutil import copyfileobj
    from tempfile import TemporaryDirectory

    doing(f"reading {_describe(name)}")
    try:
        path = Path(stack.enter_context(TemporaryDirectory(prefix="spanproof-"))) / "input"
        with open_input(name) as pipe, path.open("wb") as copy:
            copyfileobj(pipe, copy)
    except OSError as error:
        message = f"{_describe(name)} could not be copied: {error.strerror or error}"
        hint = "save it to a file first, or set TMPDIR to a folder with more room"
        raise UsageError(message, hint) from None
    substitute(name, stack.enter_context(path.open("rb")), stack)
    return path


def _is_collectors(files: Sequence[File], *, keep_going: bool) -> bool:
    kinds = {file.kind for file in files}
    if "other" in kinds:
        return False
    if keep_going or not kinds & {"configuration", "scrape"}:  # the reader of traces could succeed
        return all(map(_holds_no_traces, files))
    return True


def _open_if_scraped(files: list[File]) -> list[File]:
    """A folder with a scrape is a Collector's, even if its log has the debug exporter's spans."""
    opened = []
    for file in _open_folders(files):
        if file.kind == "other":
            return files
        opened.append(file)
    if not any(file.kind == "scrape" for file in opened):
        return files
    texts = (file for file in opened if file.is_found and file.kind == "text")
    return files if any(map(may_hold_spans, texts)) else opened


def _open_folders(files: Iterable[File]) -> Iterator[File]:
    """The files, with each folder or glob replaced by all that it holds."""
    for file in files:
        if not (names := _list_found(file)):
            yield file
        for name in names:
            yield identify(name, Path(name))._replace(is_found=True, max_bytes=file.max_bytes)


def _list_found(file: File) -> list[str]:
    from spanproof.recording.files import expand

    if file.kind != "other" or "://" in file.name or file.name == "-":
        return []
    try:
        return [name for name in expand([file.name]) if name != file.name]
    except UsageError:  # there are none
        return []


def _search(files: Iterable[File]) -> list[File]:
    """Each file once, under each of its kinds."""
    distinct = {os.path.realpath(file.path): file for file in files}
    return [one for file in distinct.values() for one in search(file)]


def _reconsider(files: Sequence[File]) -> list[File]:
    """A Collector's files among an input in which no trace was found. Raises UsageError."""
    searched = _search(_open_folders(files))
    own = [file for file in searched if file.is_collectors]
    others = [file for file in searched if not (file.is_collectors or file.is_found)]
    if all(file.kind == "log" for file in own):
        return searched if own and not others else []
    if not (foreign := next((file for file in others if file.kind == "other"), None)):
        return searched
    if "://" not in foreign.name and not os.path.lexists(foreign.path):
        raise UsageError(f"{foreign.name}: No such file or directory", "check the path")
    raise UsageError(
        f"{own[0].name} belongs to a Collector, but {foreign.name} is not its log or metrics",
        "save those as files, and check traces in a separate command",
    )


def _answer(args: argparse.Namespace, outputs: Sequence[Output], files: Sequence[File]) -> int:
    for option in _FOR_FINDINGS:
        if getattr(args, option):
            flag = "--check" if option == "checks" else f"--{option.replace('_', '-')}"
            raise UsageError(f"{flag} does not apply to a Collector's own files", "remove it")
    answer = _ask(files)
    for output in outputs:
        if output.format not in answer.forms:
            message = f"the format {output.format} is not available for these files"
            raise UsageError(message, f"use --format {'|'.join(answer.forms)}")
    for output in outputs[1:]:
        output.write(answer._replace(summary=""))
    return outputs[0].write(answer)


def _ask(files: Sequence[File]) -> Answer:
    from spanproof.cli import collector
    from spanproof.topics.processes.collector.balance import documents, page, text
    from spanproof.topics.processes.collector.balance.loading import read_balance

    configs = [file.name for file in files if file.kind == "configuration"]
    if configs[1:]:
        hint = "give one Collector's files at a time; spanproof collector can merge and compare"
        raise UsageError(f"{configs[0]} and {configs[1]} are both configurations", hint)
    others = [file for file in files if file.kind != "configuration"]
    if all(file.is_found and not file.is_collectors for file in others):
        for file in others:
            sys.stderr.write(
                f"warning: {printable(file.name)} was left out: it is not a Collector's\n"
            )
        return collector.answer_by_default(configs[0])
    balance = read_balance(files, doing)
    forms: Forms = {
        "text": lambda: as_text(text.write_lines(balance)),
        "json": lambda: documents.make_document(balance),
        "html": lambda: page.render(balance),
    }
    return Answer(forms, balance.verdict.exit_status, balance.verdict.word)
