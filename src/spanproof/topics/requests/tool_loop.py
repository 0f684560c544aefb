"""Tool loops: an agent calls one tool with the same arguments and result, again and again.

    invoke_agent        ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
      chat               ━━━   ━━━   ━━━   ━━━   ━━━
      search "refund"       ━━    ━━    ━━    ━━    ━━

Findings never show the arguments or the result, which may be private.
"""

from __future__ import annotations

from typing import Final

from spanproof.calls.gen_ai import find_tool_calls
from spanproof.calls.operation import Operation
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.durations import roughly
from spanproof.recording import Recording
from spanproof.rules.cases import number_rows
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, tally
from spanproof.table.grouping import Groups
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.thresholds import Threshold

CALLS: Final = Threshold("tool-loop-calls", 5, "equal calls of a tool in turn in one request", 2)


def tally_loops(part: Recording) -> Tally:
    """By service and tool. A case is a run of equal calls; its cost, the time after the first."""
    requests, least = part.requests, part.thresholds[CALLS]
    tools = find_tool_calls(requests, least)
    if not tools.rows.size:
        return {}
    equal = number_rows(requests.entry[tools.rows], tools.name.codes, tools.arguments, tools.result)
    runs = requests.by_start(Groups.by(tools.rows, equal))
    in_turn = requests.cover(runs)[1]
    runs, in_turn = runs.keep(in_turn >= least), in_turn[in_turn >= least]
    first, last, places = runs.first, runs.last, tools.rows.searchsorted(runs.first)
    time = requests.end[last] - requests.end[first]

    def describe(case: int) -> Example:
        call = Operation(requests, first[case])
        facts = {
            "service": call.service,
            "operation": call.request,
            "tool": tools.name.at(places[case]),
            "calls": int(in_turn[case]),
            "has_result": bool(tools.result[places[case]] >= 0),
            "fails": bool(requests.attributes.failed[runs.members(case)].all()),
            "loop_ns": int(time[case]),
        }
        rows = [call.entry, *runs.members(case)[:ROWS_MAX]]
        key, operations = (call.service, tools.name.at(places[case])), frozenset({call.in_route})
        return Example(key, rows, facts, source=call.source, culprit=1, operations=operations)

    return tally(
        requests,
        first,
        (requests.service.codes[first], tools.name.codes[places]),
        describe,
        marked=(first, last),
        sizes=(in_turn,),
        n_spans=in_turn,
        cost_ns=time.clip(0),
    )


def _describe(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    outcome = ", and it fails each time" if facts["fails"] else " and result" * facts["has_result"]
    message = (
        f"{facts['calls']:,} calls of the tool {facts['tool']} in one run of {name_place(total)} "
        f"have the same arguments{outcome}{f' (seen {n:,} times)' * (n > 1)}"
    )
    return total.finding(
        CODES,
        "pattern.tool_loop",
        message,
        {"runs": n},
        details=(f"The run goes on for {roughly(facts['loop_ns'])} after the first of them.",),
        is_of_worst_case=True,
    )


RULE: Final = Rule({"runs": tally_loops}, describe_each(_describe), (CALLS,))
