"""The speed page: a selection of the rows in benchmarks/figures.json, in plain words."""

from __future__ import annotations

import json
import re
import textwrap
from pathlib import Path
from typing import Final, NamedTuple

from cells import code, table

FIGURES: Final = Path(__file__).parents[1] / "benchmarks/figures.json"
FASTER: Final = "as fast"
LONGER: Final = "as long"
_SMALL_STORE: Final = "a fiftieth of the spans: {1}"
_WITH_FIRST: Final = "{0}; the first time {2}"
_OF_TOOL: Final = "{0}; asked again {2}; {3}"
_UNPACKED: Final = "without compression: {1}"
_LARGE: Final = "as large"
_WITH_FILE: Final = "{0}, writing {2}"
_SINGLE_CHECKS: Final = "checking each test alone: {1}"
_DISCARDING: Final = "rotel, discarding them: {1}"


class Row(NamedTuple):
    """One row of a benchmark. `{0}`, `{1}`, … stand for its figures, which semicolons separate."""

    benchmark: str
    index: int
    task: str  # its numbers must be those that were measured
    baseline: str
    ratio: str = FASTER  # what the stored ratio means; empty if it does not compare these two
    result: str = "{0}"


class Section(NamedTuple):
    title: str
    rows: tuple[Row, ...]
    note: str


SECTIONS: Final = (
    Section(
        "Reading and checking traces",
        (
            Row("real", 0, "`spanproof check` on 500,000 real spans (207 MB of protobuf): "
                "processor time",
                "only parsing the file with the official protobuf classes: {1}", LONGER),
            Row("real", 1, "The same: elapsed time", "its processor time", LONGER),
            Row("real", 2, "The same: peak memory", "the file", _LARGE),
            Row("growth", 0, "The same: processor time, in another run",
                "`check` without the rules about pools and growing tables", LONGER),
            Row("shop_start", 2, "`spanproof check` on the shop's 485 spans, including start-up",
                "starting Python and importing NumPy and PyArrow: {1}", LONGER),
            Row("protobuf", 0, "Read real spans from OTLP protobuf",
                "the official protobuf classes and a Python loop: {1} spans/s"),
            Row("json", 0, "The same from OTLP/JSON", "orjson and a Python loop: {1} spans/s"),
            Row("backends", 0, "Fetch 48,500 of the shop's spans from ClickHouse's engine",
                "one request without a limit: {1}", LONGER),
            Row("backends", 1, "The same by Jaeger's current API, from `spanproof serve`",
                "likewise: {1}", LONGER),
            Row("backends", 2, "The same by Jaeger's older API, from Jaeger, with raw times",
                "one search for one service, with adjusted times: {1}", LONGER),
            Row("filter", 0, "Read 200,000 of the shop's spans with `--service`",
                "reading all: {1}", LONGER),
            Row("memory", 0, "Peak memory while reading 78 MB of real spans",
                "the size of the input", "as large"),
            Row("critical_path", 1, "Find critical paths in generated traces",
                "CRISP's algorithm in Python: {1} spans/s"),
            Row("why", 0, "`spanproof why` on one half of 1,000,000 real spans against the other",
                "`spanproof check` on both: {1}", LONGER),
            Row("collector_log", 0, "`spanproof check` on 1 GB of a Collector's log",
                "the faster of a Raft log and a `debug` log of 20 MB: {1}"),
        ),
        "The real spans are recordings of open-source applications, mixed and repeated with new "
        "ids; they are not in this repository. The parser's work grows with the bytes and most of "
        "ours with the spans, so longer statements give lower ratios. "
        "Commands are timed without a terminal. On a terminal they also import rich, which adds to "
        "their start-up time.",
    ),
    Section(
        "Large inputs",
        (
            Row("real_engine", 0, "`--engine local --memory 600MB` on 2,000,000 real spans: time",
                "in memory: {1}", LONGER),
            Row("engines", 2, "The same on 30,000,000 lean spans: time",
                "a tenth of the spans: {1}", LONGER),
            Row("engines", 4, "What the coordinating process collects of 300,000 spans without "
                "links", "the spans' table: {1}", "as large"),
            Row("engines", 5, "`--engine spark` on 3,000,000 spans",
                "the local engine", LONGER, "{0}, after {2} to start"),
        ),
        "Each command ran once. Except in the first row, the spans are lean, with planted faults "
        "that it had to find. Times are the processor time of all processes, and memory is the "
        "peak of their sum. Ratios of times vary by up to 30% between runs.",
    ),
    Section(
        "The server",
        (
            Row("serve", 0, "Acknowledge spans on disk, by HTTP", _DISCARDING),
            Row("serve", 1, "The same by gRPC", _DISCARDING),
            Row("serve", 2, "By HTTP, and also seal and index them", _DISCARDING),
            Row("serve_indexing", 0, "The same with real recordings", _DISCARDING),
            Row("serve", 3, "Also check causality, structure, skew, status and requests",
                _DISCARDING),
            Row("serve_latency", 0, "99th percentile of acknowledgements by HTTP, at half of the "
                "highest load", "rotel, discarding the same load: {1}", LONGER, "{0} at {2}"),
            Row("serve_latency", 1, "The same by gRPC", "rotel: {1}", LONGER, "{0} at {2}"),
            Row("serve_queries", 0, "Search 10,000,000 real spans for one service's errors",
                "the first time: {1}", LONGER),
            Row("serve_queries", 2, "Count the services and endpoints of 10,000,000 real spans",
                "the first time: {1}", LONGER),
            Row("serve_memory", 0, "Memory after checking and searching 10,000,000 real spans",
                "after a tenth: {1}", "as large"),
        ),
        "Eight connections send the shop's spans, or recordings of real applications repeated, 512 "
        "a request. Processor time and memory are those of all of a server's processes. The "
        "senders share its two cores.",
    ),
    Section(
        "The server's page",
        (
            *(
                Row("page", index, task, _SMALL_STORE, LONGER, _WITH_FIRST)
                for index, task in enumerate((
                    "Findings, with 10,000,000 spans stored and checked",
                    "Requests: the newest",
                    "Requests: the first hits of a search for one service's errors",
                    "The same, with all 10,000,000 spans searched",
                    "Endpoints",
                    "The busiest endpoint: its charts",
                    "Logs: the newest records",
                    "Metrics: the list and one chart",
                    "Services: the graph",
                    "Status",
                ))
            ),
            Row("page", 10, "Bytes sent for Findings, with the page's files", _UNPACKED, _LARGE),
            Row("page", 12, "Open a trace of 50,000 spans, with all rows listed",
                "Jaeger: {1}; the first time {3}", LONGER, _WITH_FIRST),
            Row("page", 11, "Bytes sent for that trace, with the page's files", _UNPACKED, _LARGE),
            Row("page", 13, "Scroll it by 100 pixels a frame: median / 95th percentile / worst "
                "frame", "Jaeger: {1}", LONGER),
            Row("page", 14, "The same by 20,000 pixels, as when dragging the scroll bar",
                "Jaeger: {1}", LONGER),
        ),
        "Times run from navigation to paint in Chromium, at 1280 × 800, with empty caches and no "
        "GPU. The servers share its two cores and are otherwise idle. The telemetry is that of "
        "the demo's faulty shop, with its logs and metrics, checked for causality, structure, "
        "skew, status and requests. Each view shows all time, and new telemetry arrives before "
        "each visit. An endpoint's breakdown and the services' critical paths follow the first "
        "paint. Metrics read the newest points for a limited time, and name what they left out. "
        "The ratios of scrolling compare mean frames; the best possible frame takes 17 ms. Jaeger "
        "is version 1.31 of 2022, with its store in memory; later versions were not measured. The "
        "benchmark needs `chromium` and conda-forge's `jaeger-all-in-one` on the `PATH`.",
    ),
    Section(
        "Tools for coding assistants",
        tuple(
            Row("mcp", index, task, f"`spanproof {command}`: {{1}}", LONGER, _OF_TOOL)
            for index, (task, command) in enumerate((
                ("`check` on a trace of 50,000 spans", "check"),
                ("`trace` of it", "show"),
                ("`trace` of one request in a store of 1,000,000 spans", "show --trace"),
                ("`check` on that store", "check"),
                ("`finding` in that store", "check --all"),
                ("`search` for its failed requests", "show --list"),
                ("`compare` within that store", "why"),
            ))
        ),
        "The spans are those of the demo's faulty shop. A tool is timed from the SDK's client, and "
        "first has to read and check its files; asked again, it has them in memory, except for "
        "`compare`. The command runs in a warm process, without start-up. Tokens are estimated.",
    ),
    Section(
        "Recording and checking Python programs",
        (
            Row("recording", 0, "Record a span with five attributes",
                "the OpenTelemetry SDK with a batch processor: {1}"),
            Row("locks", 0, "Acquire and release an uncontended traced lock, which records two "
                "spans", "an untraced lock: {1}", LONGER),
            Row("locks", 2, "The same with `threading.Lock` under `record`, including writing "
                "the file", "an untraced lock: {1}", LONGER),
            Row("pytest", 0, "pytest on 300 tests, with the plugin installed but unused",
                "`-p no:spanproof`: {1}", LONGER),
            Row("pytest", 1, "The same with `--spanproof`, and 25 spans in each test",
                "unchecked: {1}", LONGER, "{0}, or {2} more for each test"),
            Row("pytest", 2, "The same with `--spanproof-hang`", "without it: {1}", LONGER),
            Row("pytest", 3, "What `--spanproof-batch` adds to each of these tests",
                _SINGLE_CHECKS, LONGER),
            Row("pytest", 4, "The same with `--spanproof-instrument`, for 300 Django tests of "
                "which 6 have an N+1", _SINGLE_CHECKS, LONGER),
            Row("pytest", 5, "The same if half of them have an N+1 that is in the baseline",
                _SINGLE_CHECKS, LONGER),
            Row("web", 0, "FastAPI, SQLAlchemy, SQLite and logging under `record`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("web", 2, "The same under `record --light`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("web", 4, "The same service on Flask and gunicorn under `record`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("web", 6, "The same under `record --light`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("web", 1, "An empty FastAPI endpoint under `record`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("web", 3, "The same under `record --light`",
                "not recorded: {1}", result=_WITH_FILE),
            Row("channels", 1, "Send messages back and forth over traced channels",
                "`asyncio.Queue`, untraced: {1} messages/s"),
            Row("actors", 0, "Send requests to a traced actor, one at a time",
                "Pykka, untraced: {1} asks/s"),
            Row("races", 0, "Read a log of 5.0 M events from 16 threads, and find data races "
                "with FastTrack", "plain Python: {1} events/s"),
            Row("deadlocks", 1, "Find deadlocks in 1,000,000 events of 16 threads on 1,000 locks",
                "a Python loop that only counts the events", LONGER),
        ),
        "For comparison, the HBEpoch race detector of RAPID (Java) processed 0.53 M events/s on a "
        "log of the same format, size and number of threads. RAPID was measured in a separate run, "
        "which the benchmarks do not repeat.",
    ),
    Section(
        "Databases and consensus",
        (
            Row("linear_register", 0, "Check linearizability of 100,000 operations by 10 clients "
                "on a register with 5 values", "Porcupine (Go), in a separate run: {1}", ""),
            Row("linear_rules", 5, "Check linearizability of 1,000,000 operations by 32 clients "
                "on a queue", "replaying the known correct order in Python"),
            Row("versions", 0, "Check serializability of 100,000 list-append transactions",
                "plain Python"),
            Row("consensus", 0, "Check 13 properties of Raft on events in memory",
                "plain Python, checking 6 of them: {1} events/s"),
            Row("simulation", -1, "Simulate Raft on 5 nodes with disks",
                "an event queue that runs no protocol: {1} deliveries/s"),
            Row("exploration", 0, "`explore` two-phase commit with 6 participants (50,816 states)",
                "a Python search written for this protocol, without properties: {1} states/s"),
            Row("exploration", 1, "`explore` an election of 3 nodes in 3 terms (37,789 states)",
                "likewise: {1} states/s"),
            Row("exploration", 2, "The same with 4 terms and `--reduce`", "without it: {1}"),
            Row("guided", 0, "Find and shrink the bug in figure 8 of the Raft paper, on 3 nodes",
                "in the same time, {3}", "", "median {0}"),
            Row("store", 0, "Commit pipelined writes to the Raft store, in three processes",
                "pysyncobj with default settings: {1} commits/s"),
        ),
        "Porcupine was measured once, also on two cores, on another generated history of the "
        "same size and number of clients. The benchmarks do not repeat that measurement, so treat "
        "the comparison as approximate. In that run Porcupine did not finish a queue history of "
        "10,000 operations, and used 18 GB of memory.",
    ),
    Section(
        "Models",
        (
            Row("conformance", 3, "Check 10,000 traces of 50 events against a mutex specification",
                "plain Python, timed on a tenth of the traces"),
            Row("refinement", 1, "Check that 12 buffers refine a queue in the "
                "failures-divergences model, from files",
                "mCRL2, in a separate run: {2}", "", "{1}"),
            Row("cspm_large", 0, "Check `go -> NET`, a CSPm process of 262,145 states",
                "the network alone: {1}", LONGER),
            Row("cspm_large", 3, "`refine wide-input.csp`, whose partner allows one of many inputs",
                "the input restricted by hand: {1}", LONGER),
            Row("cspm_large", 5, "Evaluate and check a CSPm counter to 50,000",
                "a Python search written for it: {1} states/s", LONGER),
            Row("cspm_large", 6, "Check a network of 1,048,576 states on two cores",
                "on one core: {1}"),
            Row("minimisation", 1, "Minimise a random system of 10⁶ transitions by strong "
                "bisimilarity", "mCRL2, in a separate run: {1}", ""),
            Row("turing", 0, "Run the five-state busy beaver for 47,176,870 steps",
                "automata-lib: {1} steps/s"),
        ),
        "mCRL2 202607 was measured once, also on two cores, so treat the comparison as "
        "approximate. The benchmarks run it themselves if its tools are on the `PATH`. For "
        "refinement, its `ltscompare` is timed as a whole process, while spanproof reads the same "
        "files in an interpreter that is already running. For minimisation, both start with the "
        "system in memory.",
    ),
    Section(
        "The probe of dev",
        (
            Row("probe", 0, "Processor time added to a Django request of 21 queries",
                "by the official instrumentation and exporter: {1}", LONGER, "{0}, to {2}"),
            Row("probe", 3, "A Django request that loads 10,000 objects", "without the probe: {1}",
                LONGER),
            Row("probe", 1, "Start an empty Python process", "without the probe: {1}", LONGER,
                "{0}, or {2} more"),
            Row("probe", 2, "Start Python and set up Django", "without the probe: {1}", LONGER,
                "{0}, or {2} more"),
            Row("probe", 4, "From a request to its finding, with two busy processes for each core",
                "on an idle machine: {1}", LONGER),
            Row("node_probe", 0, "Processor time added to an Express request of 21 queries by pg",
                "by the official instrumentations and exporter: {1}", LONGER, "{0}, to {2}"),
            Row("node_probe", 1, "The same by Kysely", "likewise: {1}", LONGER, "{0}, to {2}"),
            Row("node_probe", 2, "A page of 21 queries by Drizzle, under `next dev`",
                "without the probe: {1}", LONGER),
            Row("java_extension", 0, "Processor time of a Spring request of 16 queries for lazy "
                "collections", "with Java's agent alone: {1}", LONGER),
            Row("java_extension", 1, "The same for eager objects", "likewise: {1}", LONGER),
            Row("java_extension", 2, "Start that application under `dev`, until its first answer",
                "likewise, at the same time: {1}", LONGER),
        ),
        "The Spring application is `examples/spring`, on Java 17 with the quick compiler and H2. "
        "The Django request is that of `examples/dev`, on SQLite. The three rows for Node are on "
        "Node 24 and PostgreSQL, after 20 requests. Processor time is that of the "
        "application's process; `dev` receives and checks the spans in others. The compared "
        "processes take turns of five requests. The times of a start are the best of 101. For "
        "Node, their order is random, and the median of 15 rounds counts.",
    ),
    Section(
        "Races",
        (
            Row("replays", 0, "`assert_no_race` on two Django requests of 10 statements each, in "
                "5 tables of 100 rows", "sending both once: {1}", LONGER),
            Row("replays", 1, "The same in a database of 100 tables", "likewise: {1}", LONGER),
            Row("dev_races", 0, "`dev --races` on 20 writing requests of django-helpdesk, from the "
                "first until the report", "plain `dev`: {2}", LONGER, "{0}, for {1}"),
            Row("dev_races", 1, "One of those requests, while the replays run", "plain `dev`: {2}",
                LONGER, "usually {0}, and at most {1}"),
            Row("dev_races", 2, "A page that only reads, meanwhile", "plain `dev`: {2}", LONGER,
                "usually {0}, and at most {1}"),
            Row("dev_races", 3, "Peak memory of all processes, in the second half of 1,000 "
                "requests", "the first half: {1}", _LARGE),
            Row("dev_races", 4, "Peak disk, likewise; the stored spans grow until `--max-size`",
                "the first half: {1}", _LARGE),
            Row("large_races", 0, "`dev --races` on 24 writing requests of pretix, from the first "
                "until all are raced", "the goal: {1}", LONGER, "{0}, for {2}"),
            Row("large_races", 1, "From the first of those until the report",
                "the goal: {1}", LONGER),
            Row("large_races", 2, "From the first of those until the first proven race",
                "the goal: {1}", LONGER),
        ),
        "The times of `assert_no_race` include creating and dropping the copy, on a PostgreSQL "
        "with default settings. It is the worst case: the requests have no race and no "
        "transaction, and all their statements conflict, so every pause is tried. django-helpdesk "
        "runs on SQLite, under `runserver` with its reloader. Its user logs in first, and waits "
        "0.1 to 0.9 s before each request. Each request's time is the median of five runs. "
        "Python's full garbage collection is set to come in the same writing request with and "
        "without `--races`. Differences of 10 ms are within the noise. pretix has 154 tables, "
        "and runs under gunicorn, on PostgreSQL and Redis. Its client does not pause, and the "
        "median of five runs counts.",
    ),
)  # fmt: skip

INTRODUCTION: Final = """\
# Speed

The machine is shared, and its speed varies by a factor of two, so the ratios to a baseline are more
reliable than the times. Unless a row states otherwise, spanproof and the baseline alternate in one
run. The ratio is the median over those pairs, with its range in parentheses, so it can differ from
the ratio of the two times shown. A second figure in MB or GB is peak memory.

To repeat a measurement, install the baselines with `./run install`, then pass the name from the
last column:

```sh
.venv/bin/python benchmarks/run.py protobuf
```

Measured on {machines}.
"""


def page() -> str:
    stored = json.loads(FIGURES.read_text("utf-8"))
    used = (stored[row.benchmark]["machine"] for section in SECTIONS for row in section.rows)
    text = INTRODUCTION.format(machines=", and on ".join(dict.fromkeys(used)))
    for section in SECTIONS:
        rows = (
            (*_cells(row, *stored[row.benchmark]["rows"][row.index][:3]), code(row.benchmark))
            for row in section.rows
        )
        text += f"\n## {section.title}\n\n"
        text += table(("task", "spanproof", "baseline", "ratio", "benchmark"), rows)
        text += f"\n{textwrap.fill(section.note, 100, break_on_hyphens=False)}\n"
    return text


def _cells(row: Row, work: str, measured: str, ratio: str) -> tuple[str, str, str, str]:
    """Task, result, baseline and ratio. Raises ValueError if the task is not what was measured."""
    if wrong := _numbers(row.task) - _numbers(work):
        raise ValueError(f"docs/speed.py: {sorted(wrong)} is not in {work!r}")
    figures = [re.sub(r"^\D.*? (?=\d)", "", part) for part in f"{measured}; {ratio}".split("; ")]
    figures = [re.sub(r", O\(n.*", "", figure) for figure in figures]  # how the time grows
    median, _, spread = ratio.partition(" ×")[0].partition(" ")
    spread = re.sub(r"\((\S+) to \1\)", "", spread)  # a range with equal ends
    compared = f"{median}× {row.ratio} {spread}".strip() if row.ratio else "–"
    return row.task, row.result.format(*figures), row.baseline.format(*figures), compared


def _numbers(text: str) -> set[str]:
    return set(re.findall(r"\d+(?:[,.]\d+)*[⁰¹²³⁴-⁹]*", text))
