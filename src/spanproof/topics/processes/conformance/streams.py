"""Input that is judged while it arrives: lines of events, of cases or of OTLP, or many files."""

from __future__ import annotations

import gzip
import re
import sys
import zlib
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Final

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.how import How, Options
from spanproof.formats.readers import read_file
from spanproof.formats.reading import Reading
from spanproof.formats.source import MAX_BYTES, is_remote, is_stored
from spanproof.guards.text import as_utf8
from spanproof.recording.files import expand, read_files
from spanproof.topics.processes.conformance.cases import HEAD, holds_cases, id_of, objects
from spanproof.topics.processes.conformance.judges import Judges
from spanproof.topics.processes.conformance.maps import EventMap
from spanproof.topics.processes.conformance.monitor import Monitor
from spanproof.topics.processes.conformance.recordings import Recordings
from spanproof.topics.processes.conformance.results import Judged
from spanproof.topics.processes.conformance.summary import Summary
from spanproof.topics.processes.conformance.windows import reading_of
from spanproof.topics.processes.lts.sources import Source, decoded

_OTLP_LINE: Final = re.compile(rb'\W*resource_?(spans|logs|metrics)".*\}\s*', re.IGNORECASE)
_LINE_MAX: Final = MAX_BYTES // 4


class Stream:
    """The lines of a file, a pipe or standard input ("-"). Raises TraceError."""

    def __init__(self, path: str, how: How) -> None:
        self.path, self._how = path, how
        self._is_whole = is_stored(path) or is_remote(path)
        rest = iter(()) if self._is_whole else self._read(how.max_bytes or _LINE_MAX)
        self.first = next(rest, b"")
        self._lines = chain([self.first], rest)

    def _read(self, limit: int) -> Iterator[bytes]:
        try:
            with ExitStack() as stack:
                opened = gzip.open if self.path.endswith(".gz") else open
                named = self.path != "-"
                file = stack.enter_context(opened(self.path, "rb")) if named else sys.stdin.buffer
                rest = b""
                for piece in as_utf8(iter(partial(file.readline, limit + 1), b"")):
                    *lines, rest = (rest + piece).split(b"\n")
                    if any(len(line) > limit for line in (*lines, rest)):
                        found = f"a line has more than {limit:,} bytes"
                        raise LimitError(found, "", "raise the limit with --max-bytes N", self.path)
                    yield from (line + b"\n" for line in lines)
                yield from filter(None, [rest])
        except (OSError, EOFError, zlib.error) as error:
            raise TraceError(getattr(error, "strerror", "") or str(error), path=self.path) from None

    def windows(self, size: int) -> Iterator[Reading]:
        """So many lines of OTLP at a time; a file in another format is one window."""
        if self._is_whole:
            yield from read_files(self.path, self._how)  # without its copies
            return
        if Path(self.path).is_file() and not _OTLP_LINE.fullmatch(self.first):
            yield read_file(self.path, self._how)
            return
        for k, lines in enumerate(iter(lambda: list(islice(self._lines, size)), [])):
            if any(map(bytes.strip, lines)):
                yield reading_of(self.path, k * size + 1, lines, self._how)

    def cases(self, judges: Judges) -> Iterator[Judged]:
        """A case a line; or a line that lists the chains, and then an event a line."""
        lines = enumerate(map(decoded, self._lines), 1)
        if re.search(rb'"chains"\s*:', self.first) and not re.search(rb'"events"\s*:', self.first):
            yield self._monitored(lines, judges)
        else:
            for number, line in lines:
                yield from judges.cases(Source(self.path, line), number)

    def _monitored(self, lines: Iterator[tuple[int, str]], judges: Judges) -> Judged:
        number, line = next(lines)
        try:
            header = next(objects(line))
            judges.check_keys(header, ("id", "spec", "process", "chains"))
            spec = judges.for_case(header, self.path).spec
            monitor = Monitor(spec, header.get("chains"), judges.bounds)
            for number, line in lines:
                for told in objects(line, number):
                    judges.check_keys(told, ("chain", "event", "after", "last"))
                    monitor.add(told)
                if monitor.settled:
                    break
        except TraceError as error:
            if error.path:
                raise
            raise TraceError(
                error.found, error.place or str(number), error.hint, self.path
            ) from None
        return monitor.judged(id_of(header, 1))


def streamed(
    paths: Sequence[str],
    options: Options,
    window: int,
    judges: Judges,
    mapping: EventMap | None,
    summary: Summary,
    names: str | None = None,
) -> Iterator[Judged]:
    """The first line of the first input says what all of them hold. `names` is as for `check`."""
    how, paths = How(**options), expand(paths)
    if how.where:
        raise UsageError("a filter needs all of the input at once", "remove --stream")
    first = Stream(paths[0], how)
    streams = chain([first], (Stream(path, how) for path in paths[1:]))
    if holds_cases(decoded(first.first[:HEAD])):
        return (judged for stream in streams for judged in stream.cases(judges))
    windows = (each for stream in streams for each in stream.windows(window))
    return Recordings(judges, mapping, summary).streamed(windows, names)
