"""The site's navigation. It is added while Sphinx reads the pages, so GitHub never shows it."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import public

if TYPE_CHECKING:
    from sphinx.application import Sphinx

INDEX: Final = "docs/README"

# Pages are named by their path in the repository, without `.md`, and have a short label.
GROUPS: Final = {
    "Start": {
        "README": "Overview",
        "docs/install": "Install",
        "docs/platforms": "Windows, macOS and Arm",
        "docs/first-bug": "Your first bug",
        "docs/dev": "Your application",
        "docs/java": "Your Spring application",
        "docs/first-check": "Your first check",
        "docs/theory": "The theory",
    },
    "Applications": {
        "docs/edits": "Edit, reload, see",
        "docs/fixes": "Fix an N+1 query",
        "docs/growth": "Indexes and connections",
        "docs/find-races": "Find races",
        "docs/races-in-a-container": "Races in a container",
        "docs/payments-and-jobs": "Payments, jobs and caches",
        "docs/page": "The page",
        "docs/mcp": "Coding assistants",
    },
    "Results": {
        "docs/verdicts": "Verdicts",
        "docs/runs": "Partial and several runs",
        "docs/accuracy": "Accuracy",
        "docs/faq": "FAQ and glossary",
    },
    "Tests and builds": {
        "docs/ci": "Fail a build in CI",
        "docs/pytest": "Check tests with pytest",
        "docs/test-a-race": "Test a race",
        "docs/rules": "Rules of your own",
    },
    "Sources and the server": {
        "docs/get-traces": "Get your traces",
        "docs/sources": "Fetch from a backend",
        "docs/serve": "The server",
        "docs/live-findings": "Follow a finding",
        "docs/server-api": "The server's API",
    },
    "Traces": {
        "docs/requests": "Bugs in requests",
        "docs/faults": "Faults by subject",
        "docs/why": "What changed",
        "docs/latency": "Latency",
        "docs/clocks": "Clock skew",
        "docs/view": "View and compare traces",
        "docs/order": "Causal order",
        "docs/metrics": "Metrics",
        "docs/scaling": "Parallel scaling",
        "docs/collector": "Collector configurations",
        "docs/collector-losses": "A running Collector's losses",
        "docs/collector-scaling": "Collector replicas and context",
        "docs/large-inputs": "Large inputs",
        "docs/python": "Python",
    },
    "Python programs": {
        "docs/hangs": "Programs that hang",
        "docs/races": "Races and deadlocks",
        "docs/recorder": "The Recorder",
        "docs/channels-actors": "Channels and actors",
    },
    "Databases and consensus": {
        "docs/consistency": "Consistency",
        "docs/store-tests": "Test a store",
        "docs/raft-logs": "Raft and Paxos logs",
        "docs/simulate": "Simulate protocols",
    },
    "Models": {
        "docs/conform": "Conformance",
        "docs/refine": "CSP refinement",
        "docs/lts": "Transition systems",
        "docs/cap-flp": "CAP and FLP",
        "docs/machines": "Turing machines and PRAM",
    },
    "Reference": {
        "docs/reference/commands": "Commands",
        "docs/reference/configuration": "Configuration",
        "docs/reference/findings": "Finding codes",
        "docs/reference/checks": "Checks",
        "docs/reference/formats": "Formats",
        "docs/reference/ranking": "Order, notes and causes",
        "docs/reference/builds": "Baselines and builds",
        "docs/reference/report": "JSON report",
        "docs/reference/python": "Python API",
        "docs/reference/speed": "Speed",
        "docs/reference/probe": "The probe of dev",
        "docs/reference/node-probe": "The probe for Node",
        "docs/reference/java-probe": "The probe for Java",
        "docs/reference/probe-attributes": "What the probes record",
        "docs/reference/diffs": "When an N+1 has no diff",
        "docs/reference/replay": "Replays of races",
        "docs/reference/replay-dev": "Replays under dev",
        "docs/reference/record": "What record sees",
        "docs/reference/why": "The evidence of why",
        "docs/reference/requests": "Requests and calls",
        "docs/reference/server": "The server's storage",
        "docs/reference/live-checks": "Live checks",
        "docs/reference/page": "Limits of the page and API",
        "docs/reference/backends": "Limits of backends",
        "docs/reference/lost-spans": "Lost spans of threads",
        "docs/reference/limits": "Limits and security",
        "docs/reference/thresholds": "Thresholds",
        "docs/reference/attributes": "Attributes that are read",
        "docs/reference/semantic-conventions": "Semantic conventions",
        "docs/reference/libraries": "Instrumentation libraries",
        "docs/reference/normalisation": "Normalisation rules",
        "docs/reference/edges": "Kinds of edges",
        "docs/reference/tables": "Tables and facts",
        "docs/reference/consistency": "Consistency levels",
        "docs/reference/collector-model": "The Collector's model",
        "docs/reference/collector-components": "Collector components",
        "docs/reference/collector-balance": "A Collector's balance",
        "docs/reference/consensus-events": "Consensus events",
        "docs/reference/simulation": "Simulator",
        "docs/reference/protocols": "Protocol tables",
        "docs/reference/languages": "Process languages",
        "docs/reference/accuracy-methods": "How accuracy was measured",
    },
    "Project": {
        "examples/README": "Examples",
        "examples/shop/README": "The demo shop",
        "CONTRIBUTING": "Contributing",
        "tests/data/README": "Test data",
        "docs/architecture": "Architecture",
        "docs/extending": "Extend spanproof",
        "docs/reference/packages": "Packages",
        "docs/decisions": "Design decisions",
        "docs/decisions-dev": "Decisions for dev and the server",
        "CHANGELOG": "Changelog",
    },
}

PYTHON: Final = "docs/reference/python"
PYTHON_PAGES: Final = {
    f"docs/reference/{file.removesuffix('.md')}": page.title.removeprefix("Python API: ")
    for file, page in public.PAGES.items()
    if file != "python.md"
}
# The pages of the finding codes are reached from their index; they would swamp the sidebar.
FINDINGS: Final = "docs/findings/"


def _toctree(pages: dict[str, str], options: Iterable[str] = ()) -> str:
    lines = (":hidden:", *options, "", *(f"{label} </{page}>" for page, label in pages.items()))
    return "\n\n```{toctree}\n" + "\n".join(lines) + "\n```\n"


def _add_navigation(_app: Sphinx, page: str, source: list[str]) -> None:
    if page == INDEX:
        for group, pages in GROUPS.items():
            source[0] += _toctree(pages, [f":caption: {group}"])
    elif page == PYTHON:
        source[0] += _toctree(PYTHON_PAGES)
    elif page.startswith(FINDINGS):
        source[0] = f"---\norphan: true\n---\n{source[0]}"


def setup(app: Sphinx) -> dict[str, bool]:
    app.connect("source-read", _add_navigation)
    return {"parallel_read_safe": True}
