"""The generated reference of consensus and the simulator: docs/reference/protocols.md."""

from __future__ import annotations

from inspect import getdoc
from typing import Any

from cells import code, table


def page() -> str:
    return f"""\
# Consensus and simulator tables

These tables belong to [consensus logs and events](consensus-events.md) and to
[the simulator reference](simulation.md).

## Properties

A property is checked only if the events that it needs were recorded. In a log,
`raft.implementation_panic` needs `panicked`. `spanproof explain PROPERTY` describes each property.

{needs()}
## Events

Fields in brackets are optional.

{events()}
## Spans

The simulator and the tracers write these spans, and record the events above as span events. An
event without a logical clock takes its missing fields from its span.

{phases()}
## Summary spans

Each of these spans summarises one round. The event `vote_received` names its voter in `from`.

{summaries()}
## Fault settings

`--faults` accepts these names.

{conditions()}
## Mutants

A mutant is a protocol with one deliberate bug. Select it with `--mutant`.

{mutants()}
## JSON output
{outputs()}
## Raft test cases

{cases()}
"""


def needs() -> str:
    from spanproof.topics.consensus import paxos, raft

    rows = (
        (
            code(name),
            ", ".join(" or ".join(code(k.name.lower()) for k in kinds) for kinds in groups),
        )
        for name, groups in {**raft.NEEDS, **paxos.NEEDS}.items()
    )
    return table(("property", "needs"), rows)


def events() -> str:
    from spanproof.vocabulary.consensus import EVENTS

    def fields(event: Any) -> str:
        named = enumerate(map(code, event.fields))
        return ", ".join(name if nth < event.n_required else f"[{name}]" for nth, name in named)

    rows = ((code(kind.name.lower()), fields(each), each.meaning) for kind, each in EVENTS.items())
    return table(("event", "fields", "meaning"), rows)


def phases() -> str:
    from spanproof.vocabulary.consensus import MEANINGS, SPANS

    spans = ((code(name), says, ", ".join(map(code, own))) for name, (says, own) in SPANS.items())
    rows = ((code(key), kind, says, code(eg)) for key, (kind, says, eg) in MEANINGS.items())
    return (
        table(("span", "meaning", "attributes"), spans)
        + "\n"
        + table(("attribute", "type", "meaning", "example"), rows)
    )


def summaries() -> str:
    from spanproof.vocabulary.consensus import SUMMARIES

    rows = (
        (code(name), *(", ".join(map(code, words.split())) for words in own))
        for name, own in SUMMARIES.items()
    )
    return table(("span", "attributes", "events"), rows)


def conditions() -> str:
    from spanproof.experiments.report import pairs
    from spanproof.simulation.conditions import MEANINGS, Conditions

    defaults = {name: pairs({name: getattr(Conditions, name)}) for name in MEANINGS}
    return table(
        ("name and default", "meaning"), ((code(defaults[n]), says) for n, says in MEANINGS.items())
    )


def mutants() -> str:
    from spanproof.protocols.catalogue import HOMES, protocol

    rows = (
        (name, code(mutant), each.what, " or ".join(map(code, each.breaks)))
        for name in HOMES
        for mutant, each in protocol(name).mutants.items()
    )
    return table(("protocol", "mutant", "bug", "caught by"), rows)


def outputs() -> str:
    from spanproof.experiments import failures, report
    from spanproof.experiments.cap import report as cap
    from spanproof.experiments.flp import report as flp

    modules = {"PROTOCOL": report, "cap": cap, "flp": flp, "failures": failures}
    return "".join(
        f"\n### run {name}\n\nSchema {code(module.SCHEMA)}. {getdoc(module.content)}\n"
        for name, module in modules.items()
    )


def cases() -> str:
    from spanproof.protocols.raft import cases as module

    return getdoc(module) or ""
