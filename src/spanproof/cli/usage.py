"""The argument parser of every command, and its help screens."""

from __future__ import annotations

import argparse
from typing import Final, NoReturn

from spanproof.cli.terminal import complain, fitting

SEE_FORMATS: Final = "input formats: see `spanproof help formats`\n"
FORMATS_READ: Final = """\
formats, recognised by content: OTLP protobuf (one message, or delimited by varints or by
four big-endian bytes), OTLP/JSON (a document or lines, as the Collector, Tempo and others
write it), Jaeger JSON (UI, API, API v3, domain), Zipkin JSON (v1, v2), both also as
Elasticsearch returns them, SkyWalking's query, Langfuse's traces, Grafana's data frames,
ClickHouse's otel_traces (JSON, CSV, Parquet), the console output of the Python, JavaScript,
Go, Java and .NET SDKs and of the Collector (also within a log), Parquet that spanproof wrote,
events of threads as RAPID has them (STD), logs with vector clocks as ShiViz has them (others:
--log-regex), Raft logs of etcd, CCF and hashicorp/raft, Paxos messages, consensus events as JSON
lines (others: --log-map); each plain, gzip or zstd.
"-" is standard input; directories and globs are read in parallel.
"""


class Parser(argparse.ArgumentParser):
    """An argument parser whose errors look like every other error of the command."""

    def error(self, message: str) -> NoReturn:
        complain(f"spanproof: {message}\n  help: {self.prog} --help\n")
        self.exit(2)

    def format_help(self) -> str:
        return fitting(super().format_help())


def parser(command: str, description: str, epilog: str = "") -> Parser:
    return Parser(
        prog=f"spanproof {command}",
        description=description,
        epilog=epilog,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
