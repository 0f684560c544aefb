"""A call of a tool → its answer or its error, from the source that it names."""

from __future__ import annotations

import re
import threading
import time
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import LimitError, SpanproofError, TraceError, UsageError
from spanproof.findings.durations import moment
from spanproof.formats.filter import Filter
from spanproof.formats.moments import DAY_NS, is_time_of_day, parse_duration, parse_moment
from spanproof.mcp import calls, findings, searches
from spanproof.mcp.answers import Answer
from spanproof.mcp.comparisons import describe_comparison
from spanproof.mcp.files import OpenFiles
from spanproof.mcp.folders import Folders
from spanproof.mcp.running_server import RunningServer
from spanproof.mcp.sources import Source
from spanproof.mcp.traces import describe_trace
from spanproof.mcp.waiting import Watcher
from spanproof.page.documents.why import TOO_FEW, Why

_WINDOW_NS: Final = 5 * 60 * 10**9  # on a server, as for its page
_SHARED_OPTION: Final = re.compile(r"--(since|until|at|window)\b")  # here, it is an argument
_LEVEL: Final = re.compile(r"(?<!\S)level\s*[=<>]")
_ROUTE: Final = re.compile(r"(?<!\S)route(?=\s*!?=)")
_FINDING_ID: Final = re.compile(r"\s*[0-9a-f]+\s*")
_FOUND_FILE: Final = (
    "this file is in a folder or glob of `paths`; name only files of telemetry, skip broken ones "
    "with keep_going=true, or omit `paths` to ask the running server"
)
_NO_SERVER: Final = (
    "give `paths`; or the user can add `--server dev` or `--server URL` to the arguments of "
    "`spanproof mcp`"
)


class Result(NamedTuple):
    text: str
    is_error: bool = False


class Tools:
    """Thread-safe."""

    def __init__(self, folders: Folders, server: RunningServer | None) -> None:
        self._folders, self._files = folders, OpenFiles()
        self._live = (server, Watcher(server)) if server else None

    def call(self, name: str, arguments: dict[str, Any], stop: threading.Event) -> Result:
        """`name` is one of CALLS. `stop` says that nobody waits for the answer any more."""
        try:
            return Result(str(self._answer(calls.read_call(calls.CALLS[name], arguments), stop)))
        except SpanproofError as error:
            return _describe_error(error)
        except MemoryError:
            return _describe_error(UsageError("out of memory", "give fewer files"))
        except OSError as error:
            return _describe_error(TraceError(error.strerror or "", path=str(error.filename or "")))
        except Exception as error:  # noqa: BLE001 - the server goes on
            traceback.print_exc()
            hint = "this is a bug in spanproof; its traceback is on the server's standard error"
            return _describe_error(UsageError(f"{type(error).__name__}: {error}", hint))

    def _answer(self, call: calls.Call, stop: threading.Event) -> Answer:
        match call:
            case calls.Check(paths=[]):
                _server, watcher = self._reach()
                found, status = watcher.read_findings()
                return findings.list_findings(found, call.offset, status)
            case calls.Check():
                with self._open(call) as source:
                    return findings.list_findings(source.read_findings(), call.offset)
            case calls.Finding() if not _FINDING_ID.fullmatch(call.id):
                return findings.explain_code(call.id.strip())
            case calls.Finding():
                with self._open(call) as source:
                    return findings.describe_finding(source, call.id.strip(), call.offset)
            case calls.Trace():
                with self._open(call) as source:
                    document = source.read_trace(call.id.strip())
                return describe_trace(document, call.span.strip(), call.offset, folds=not call.all)
            case calls.Search():
                return self._search(call)
            case calls.Wait():
                return self._reach()[1].wait(call.requests, call.seconds, call.since, stop)
            case calls.Compare():
                return self._compare(call)
        raise AssertionError(call)

    def _reach(self) -> tuple[RunningServer, Watcher]:
        if self._live is None:
            raise UsageError("no server was given at the start", _NO_SERVER)
        return self._live

    @contextmanager
    def _open(self, call: calls.Question) -> Iterator[Source]:
        if not (paths := call.paths):
            yield self._reach()[0]
            return
        inputs = self._folders.admit(paths)._replace(keep_going=call.keep_going)
        try:
            with self._files.open(inputs) as files:
                yield files
        except TraceError as error:
            if isinstance(error, LimitError) or not error.path or error.path in paths:
                raise
            raise TraceError(error.found, error.place, _FOUND_FILE, error.path) from None

    def _search(self, call: calls.Search) -> Answer:
        times = Filter(since=call.since or None, until=call.until or None)
        if call.logs and call.slowest:
            raise UsageError("log records have no duration", "remove `slowest` or `logs`")
        if not call.logs and _LEVEL.search(call.query):
            raise UsageError("only log records have a level", "add logs=true, or use status=error")
        query = _ROUTE.sub("http.route", call.query)
        with self._open(call) as source:
            if call.logs:
                entries = source.search_logs(call.query, times)
                return searches.list_logs(entries, call.offset, is_whole=call.whole)
            matches = source.search_requests(query, times, is_by_duration=call.slowest)
        return searches.list_requests(matches, call.offset, is_by_duration=call.slowest)

    def _compare(self, call: calls.Compare) -> Answer:
        if call.before or call.after:
            if not (call.before and call.after) or call.paths or call.at or call.window:
                hint = "or give `paths` or nothing, with `at` and `window`"
                raise UsageError("give both `before` and `after`, and nothing else", hint)
            if is_time_of_day(call.before[0]) and not Path(call.before[0]).exists():
                raise UsageError("`before` and `after` are files", "give the time as `at`")
        elif not call.paths:
            return self._compare_on_server(call)
        elif call.window and not call.at:
            raise UsageError("`window` needs `at`", "give the time of the change")
        with self._files.make_room():
            return describe_comparison(self._compare_files(call), call.offset)

    def _compare_files(self, call: calls.Compare) -> Why:
        from spanproof.page.why import describe_why
        from spanproof.report.why.run import count_if_too_few, why

        given = call.paths, call.before, call.after
        every = [self._folders.admit(paths) if paths else None for paths in given]
        both, before, after = (list(inputs.paths) if inputs else None for inputs in every)
        config = next(inputs.config for inputs in every if inputs)
        at, window = call.at or None, call.window or None
        compare = partial(why, both, before=before, during=after, at=at, window=window)
        compare = partial(compare, config=config, keep_going=call.keep_going)
        can_count = at or before  # counting does not search for the moment
        return describe_why(count_if_too_few(compare) if can_count else compare())

    def _compare_on_server(self, call: calls.Compare) -> Answer:
        (server, watcher), now = self._reach(), time.time_ns()
        window_ns = parse_duration(call.window) if call.window else _WINDOW_NS
        change = None if call.at else watcher.find_change()
        at_ns = parse_moment(call.at, now - DAY_NS, now) if call.at else change and change.at_ns
        if at_ns and not call.window and server.read_status().mode == "dev":
            window_ns = DAY_NS  # it has few requests, far apart
        at = moment(at_ns := at_ns or (now - window_ns) // 1000 * 1000)
        why = server.compare(at_ns, window_ns)
        if why.outcome == TOO_FEW and not (why.before.times and why.during.times):
            side = "after" if why.before.times else "before"
            hint = f"give another `at` or a longer `window`; it is now {moment(now)[:19]}Z"
            raise UsageError(f"the server has no request in the window {side} {at}", hint)
        answer = describe_comparison(why, call.offset, f'at="{at}"')
        if not call.at:
            sign = change.sign if change else "one window ago"
            answer.note(f'The change was assumed at="{at}": {sign}. For another one, give `at`.')
        return answer


def _describe_error(error: SpanproofError) -> Result:
    """A message may quote a file, a server or the name of a span, so it is marked like them."""
    answer = Answer()
    text = f"error: {error}".replace("--keep-going", "keep_going=true")
    lines = _SHARED_OPTION.sub(r"`\1`", text).split("\n")
    if " --" in lines[-1] and "spanproof " not in lines[-1]:
        lines.append("  (Options that begin with -- belong to the command line, not to this tool.)")
    answer.quote_first(lines, answer.room // 2, "line")
    return Result(str(answer), is_error=True)
