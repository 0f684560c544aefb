"""The generated tables of the pages on consensus and the simulator."""

from __future__ import annotations

from typing import Any

from cells import code, table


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
        table(("span", "what it is", "attributes"), spans)
        + "\n"
        + table(("attribute", "type", "what it says", "example"), rows)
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
