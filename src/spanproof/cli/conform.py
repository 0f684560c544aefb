"""`spanproof conform`: is each recorded trace a behaviour of a specification?"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from spanproof.cli import models, options, usage
from spanproof.cli.answers import Answer, Forms, as_json, as_json_lines
from spanproof.cli.progress import doing
from spanproof.errors import UsageError

if TYPE_CHECKING:
    from spanproof.topics.processes.conformance.judges import Judges
    from spanproof.topics.processes.conformance.maps import EventMap
    from spanproof.topics.processes.conformance.results import Judged
    from spanproof.topics.processes.conformance.summary import Summary

FORMATS: Final = ("text", "json", "ndjson")

_EPILOG: Final = f"""\
A map is a TOML file. Without one, a span stands for the event of the same name.
  [spans]
  "POST /order" = "order"    # the start of this span is the event order
  [event.reply]              # reply.200, reply.404, …
  select = {{ kind = "server" }}
  at = "end"
  data = ["attr:http.response.status_code"]

A file of cases holds partial orders as JSON, and names their specifications:
  [{{"id": "t1", "spec": "lock.csp", "process": "SPEC", "edges": [[0, 1]],
    "events": [{{"id": 0, "chain": "a", "event": "acq"}},
               {{"id": 1, "chain": "b", "event": "rel"}}]}}]

{usage.SEE_FORMATS}

Exit status: 0 passed, 1 failed, 2 usage or unreadable input, 3 unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "conform",
        "Check recorded traces against a specification in CSP, CCS or the π-calculus.\n\n"
        "A trace orders its events only partially, so it has many possible schedules. It conforms "
        "if the specification allows at least one of them (exists). If the specification forbids "
        "another one (forall), the run contains a race.",
        _EPILOG,
    )
    parser.add_argument(
        "paths",
        nargs="+",
        type=options.input_path,
        metavar="PATH",
        help="traces (a file, directory, glob, or -), or cases",
    )
    parser.add_argument(
        "--spec",
        type=options.input_path,
        metavar="SYSTEM",
        help="FILE.csp:P, FILE.ccs:P, FILE.pi:P, FILE.aut or a term; P defaults to SPEC",
    )
    parser.add_argument("--language", choices=("ccs", "cspm", "pi"), help="the language of a term")
    parser.add_argument(
        "--map",
        type=options.input_path,
        metavar="FILE",
        help="a TOML file that maps spans to events",
    )
    parser.add_argument(
        "--question",
        choices=("exists", "forall", "projection"),
        type=str.lower,
        default="exists",
        help="the answer that decides the exit status (default: exists); projection: each "
        "component of a parallel specification allows its own events",
    )
    options.add_trace(parser)
    options.add_output(parser, FORMATS, "ndjson has one line per trace")
    parser.add_argument(
        "--top", type=options.rows, default=10, metavar="N", help="findings to show (default: 10)"
    )
    models.add_emit_trace(parser, "the schedule of each finding")
    models.add_bounds(parser)
    reading = options.add_reading(parser)
    reading.add_argument(
        "--stream",
        action="store_true",
        help="check JSON lines as they arrive, and keep only unfinished traces in memory",
    )
    reading.add_argument(
        "--window",
        type=options.rows,
        default=100,
        metavar="N",
        help="with --stream, a trace is finished after N lines without any of its spans (default: "
        "100)",
    )
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.conformance import text
    from spanproof.topics.processes.conformance.summary import Group, Summary
    from spanproof.topics.processes.loading import address

    spec = args.spec and address(args.spec, args.language).path
    inputs = [*args.paths, *filter(None, (spec, args.map))]
    output = options.output(args, inputs)
    if args.stream and output.format == "json":
        raise UsageError("--stream cannot write a single JSON document", "use --format ndjson")
    models.check_emit_trace(args, inputs)
    summary = Summary(args.question)

    def check_each() -> Iterator[tuple[Judged, bool]]:
        """Each trace's result, and whether it is the first of its kind."""
        for result in _judged(args, summary):
            is_new = summary.add(result)
            doing(f"checked {summary.n_traces:,} traces")
            yield result, is_new

    def as_text() -> Iterator[str]:
        for result, is_new in check_each():
            if args.stream:  # an empty part opens the file, so a bad path is reported early
                shown = is_new and text.remarkable(result)
                yield text.finding(Group(result), args.question) if shown else ""
        yield text.report(summary, 0 if args.stream else args.top)

    def as_document() -> str:
        traces = [result.data() for result, _is_new in check_each()]
        notes = list(text.notes(summary))
        return as_json(summary.data() | {"notes": notes, "traces": traces}, indent=None)

    def as_lines() -> Iterator[str]:
        yield from as_json_lines(result.data() for result, _is_new in check_each())
        if summary.n_unread or not summary.n_traces:
            sys.stderr.write(text.report(summary, 0))
        else:
            models.write_notes(args, list(text.notes(summary)))

    forms: Forms = {"text": as_text, "json": as_document, "ndjson": as_lines}
    output.write(Answer(forms, summary=lambda: summary.verdict.word, endless=args.stream))
    if args.emit_trace:
        found = [group.first for group in summary.groups if group.first.refused]
        models.emit_trace(args, list(map(text.run_of, found)))
    return summary.verdict.exit_status


def _judged(args: argparse.Namespace, summary: Summary) -> Iterator[Judged]:
    """Files of cases need nothing of spans, and start sooner without it."""
    from spanproof.topics.processes.conformance.cases import is_file_of_cases, read_cases
    from spanproof.topics.processes.conformance.judges import Judges

    asked, mapping = (args.spec, args.language, args.question, models.bounds(args)), None
    across_traces = False
    if args.map:
        from spanproof.topics.processes.conformance.maps import BY_TRACE, read_map

        mapping = read_map(args.map)
        across_traces = mapping.by != BY_TRACE
    judges = Judges(*asked, mapping.observation, mapping.gaps) if mapping else Judges(*asked)
    are_cases = not args.stream and (not args.spec or all(map(is_file_of_cases, args.paths)))
    if args.trace and (args.stream or are_cases or across_traces):
        raise UsageError(
            "--trace does not work with --stream, with cases, or with `by` in the map",
            "remove --trace",
        )
    options.report_config(args)
    with options.reading(args, *args.paths) as how:
        if how["where"] and are_cases:
            raise UsageError("cases cannot be filtered", "to check traces, add --spec FILE.csp")
        if args.stream:
            from spanproof.topics.processes.conformance.streams import streamed

            yield from streamed(args.paths, how, args.window, judges, mapping, summary, args.config)
        elif are_cases:
            for path in args.paths:
                yield from judges.cases(read_cases(path, args.max_bytes))
        else:
            from spanproof.recording import Recording
            from spanproof.topics.processes.conformance.recordings import Recordings

            recording = Recording(args.paths, config=args.config, trace=args.trace, **how)
            yield from Recordings(judges, mapping, summary).whole(recording)
    _note_ignored(judges, mapping, summary)


def _note_ignored(judges: Judges, mapping: EventMap | None, summary: Summary) -> None:
    if keys := sorted(judges.ignored_keys):
        summary.ignored.append(f"ignored these keys of the cases: {', '.join(keys)}")
    if mapping and mapping.rules and summary.n_traces and not summary.rules:
        summary.ignored.append(
            "ignored the rules of the map, which apply to spans and not to cases"
        )
