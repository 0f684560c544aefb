"""`spanproof help [TOPIC]`: the input formats, the list of commands, or a command's help."""

from __future__ import annotations

import argparse
import sys
from typing import Final

from spanproof.cli import main, usage
from spanproof.cli.screens import format_rows, format_text

FORMATS_READ: Final = {
    "traces": {
        "OTLP protobuf": "one message, or many delimited by varints or four big-endian bytes",
        "OTLP/JSON": "a document or lines, from the Collector, Tempo and others",
        "Jaeger JSON": "from the UI, the API, API v3, the domain model or Elasticsearch",
        "Zipkin JSON": "v1 and v2, also from Elasticsearch",
        "SkyWalking": "the response to a trace query",
        "Langfuse": "downloaded traces and API responses",
        "Grafana": "data frames",
        "ClickHouse": "the table otel_traces as JSON, CSV, TSV or Parquet",
        "console output": "of the Python, JavaScript, Go, Java and .NET SDKs and of the Collector, "
        "also inside a log",
        "list of spans": "JSON with the field names of the Python SDK",
        "Parquet": "written by `spanproof convert`",
    },
    "logs": {
        "vector clocks": "in ShiViz's formats; for others, use --log-regex",
        "Raft and Paxos": "logs of etcd, CCF and hashicorp/raft, Paxos messages, and consensus "
        "events as JSON lines; for others, use --log-map",
        "thread events": "RAPID's STD format",
        "Collector": "its own log, for `check`, with its configuration and its /metrics page",
    },
}


def format_formats() -> str:
    lists = (f"{kind}:\n{format_rows(rows.items(), 18)}" for kind, rows in FORMATS_READ.items())
    head = format_text(
        "spanproof detects a file's format from its content. Files may be compressed with gzip or "
        'zstd. "-" reads standard input. Directories and globs are read in parallel.'
    )
    foot = format_text(
        "Metrics and log records are read from OTLP and from spanproof's Parquet. `consistency` "
        "and `history` also read histories, such as Jepsen's. `spanproof info FILE` shows which "
        "format was detected."
    )
    return "\n\n".join((head, *lists, foot)) + "\n"


def format_commands() -> str:
    from spanproof.cli.tree import subcommands

    lists = {
        "spanproof COMMAND": subcommands(),
        "spanproof run SYSTEM": subcommands("run"),
        "spanproof lts ACTION": subcommands("lts"),
    }
    return "\n".join(
        f"{title}:\n{format_rows(rows.items(), max(map(len, rows)) + 4)}\n"
        for title, rows in lists.items()
    )


TOPICS: Final = {"commands": format_commands, "formats": format_formats}


def parser() -> argparse.ArgumentParser:
    parser = usage.parser("help", "List the commands or the input formats, or describe a command.")
    parser.add_argument("topic", metavar="TOPIC", nargs="*", help="commands, formats or a command")
    return parser


def run(args: argparse.Namespace) -> int:
    if args.topic and args.topic[0] in TOPICS:
        sys.stdout.write(TOPICS[args.topic[0]]())
        return 0
    return main([*args.topic[: 2 if args.topic[:1] in (["run"], ["lts"]) else 1], "--help"])
