"""Runs the rules of the checks `pattern`, `propagation`, `convention` and `status`.

Their findings are notes and warnings, never a verdict. Only a context that is lost between two
services, a job that runs on several hosts, and the search for a deadlock's second request compare
two clocks. Every other rule holds for any offsets.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from importlib import import_module
from operator import add
from typing import Any, Final

from spanproof.calls.services import Service, StableNames
from spanproof.calls.unfinished import count_unfinished, describe_unfinished
from spanproof.calls.unread import count_unread, describe_unread, summarise_unread
from spanproof.findings import Finding, Harm, Judgement
from spanproof.findings.harm import RARE_CASES, RARE_REQUESTS
from spanproof.findings.verdicts import find_harm, total
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect, together
from spanproof.rules.searches import Rule, apply_rule
from spanproof.rules.stretches import STRETCH_SPANS
from spanproof.rules.tallies import UNCLEAR
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.thresholds import Threshold, Thresholds

_Overview = tuple[dict[str, int], Thresholds, frozenset[Service], Counter[str], bool]
_EXCUSED: Final = ":excused"  # the parts whose queries need no request
_BUSY: Final = (
    "the machine was busy, so the application's waits for a processor do not count; those of a "
    "database or another untraced program do; for exact times, run it again with less load"
)


def load_rule(code: str) -> Rule:
    rule: Rule = import_module(f"spanproof.topics.requests.{code.partition('.')[2]}").RULE
    return rule


def list_thresholds() -> dict[str, Threshold[Any]]:
    """Those of all rules, by name."""
    every = (
        *(one for code in CODES for one in load_rule(code).thresholds),
        RARE_CASES,
        RARE_REQUESTS,
        STRETCH_SPANS,
    )
    return {threshold.name: threshold for threshold in every}


def analyse_rules(check: str, codes: Iterable[str], limit: int | None) -> Steps[Judgement]:
    """Worst first, and what may be minor last; at most `limit` findings of a code."""
    covered, limits, services, unfinished, is_busy = yield from collect(
        _look_over, _merge_overviews
    )
    unread: Counter[str] = Counter()
    if check == "pattern":
        unread = yield from collect(_count_unread, add)
        covered = covered | summarise_unread(unread)
    if check == "status":  # it needs neither kinds nor times
        covered = {"spans": covered["spans"]}
    elif check == "convention":  # one trace shows names and kinds as well as many do
        covered.pop("selected_traces", None)
    results = yield from together(apply_rule(load_rule(code), limits) for code in codes)
    names = StableNames(services)
    findings = [_rename(finding, names) for result in results for finding in result.findings]
    is_busy = is_busy or any(UNCLEAR in finding.evidence for finding in findings)
    lacking = describe_unread(unread, needs_requests=not unread[_EXCUSED])
    lacking += [result.lacking for result in results if result.lacking]
    if unfinished and check == "pattern":
        lacking.append(describe_unfinished(unfinished))
    return Judgement.of(
        check,
        sorted(findings, key=_rank),
        None,
        covered=total([covered, *(result.covered for result in results)]),
        lacking="; ".join(lacking),
        assumed=(_BUSY,) if is_busy and check == "pattern" else (),
    ).cut(limit)


def _rank(finding: Finding) -> tuple[bool, bool, Harm, int]:
    impact, n_cases = finding.impact, finding.cases.n if finding.cases else 1
    harm = find_harm(finding.severity, CODES[finding.code], impact)
    return harm is Harm.MINOR, n_cases < impact.rare_below, harm, -impact.cost_ns


def _rename(finding: Finding, names: StableNames) -> Finding:
    series = tuple(_rename(one, names) for one in finding.series)
    identity, common = (
        text and names.rewrite(text) for text in (finding.identity, finding.common_identity)
    )
    return replace(finding, identity=identity, common_identity=common, series=series)


def _look_over(part: Recording) -> _Overview:
    covered = part.requests.coverage() | ({"selected_traces": 1} if part.trace else {})
    services, is_busy = part.requests.services, bool(part.requests.delays.are_delayed.any())
    return covered, part.thresholds, services, count_unfinished(part.requests), is_busy


def _count_unread(part: Recording) -> Counter[str]:
    counts = count_unread(part.requests)
    is_excerpt = part.is_window or bool(part.trace)  # the requests may lie outside it
    is_history = bool(counts[":queries"] and part.mappings)  # of a store, whose check is another
    counts[_EXCUSED] = is_excerpt or is_history or not part.thresholds.needs_requests
    return counts


def _merge_overviews(first: _Overview, second: _Overview) -> _Overview:
    covered, services = total((first[0], second[0])), first[2] | second[2]
    return covered, first[1], services, first[3] + second[3], first[4] or second[4]
