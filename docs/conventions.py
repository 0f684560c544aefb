"""The page of the spans, events and attributes that spanproof defines."""

from __future__ import annotations

from importlib import import_module

import wording
from cells import code, table


def page() -> str:
    """Every span, event and attribute of concurrent programs."""
    from spanproof.vocabulary import concurrency as names
    from spanproof.vocabulary.conventions import COMMON, EVENTS, SPANS, WITHIN
    from spanproof.vocabulary.meanings import ATTRIBUTES

    used = [*COMMON, *(key for record in (*SPANS.values(), *EVENTS.values()) for key in record[1])]
    wording.require_same(used, ATTRIBUTES, "attributes of the conventions")
    text = f"# Semantic conventions for concurrent programs\n\nSchema URL: `{names.SCHEMA_URL}`\n"
    text += wording.CONVENTIONS + "\n## Every operation\n\n" + _levels(COMMON)
    text += "\n## Spans\n"
    for name, span in SPANS.items():
        text += f"\n### {name}\n\n{span.kind}: {span.says}.\n\n" + _levels(span.attributes)
        within = [(event, own) for event, (of, own) in WITHIN.items() if of == name]
        for event, own in within:
            text += f"\nEvent {code(event)}" + (":\n\n" + _levels(own) if own else ".\n")
    text += "\n## Events\n\n" + wording.CONVENTION_EVENTS
    for name, event in EVENTS.items():
        text += f"\n### {name}\n\n{event.says[0].upper()}{event.says[1:]}.\n\n"
        text += _levels(event.attributes)
    text += "\n## A program that stands still\n" + _runs("standstill")
    text += "\n## Operations on stores\n\n" + wording.OPERATIONS + "\n" + _operations()
    text += "\n## Runs of Turing machines\n\n" + wording.TURING + _runs("turing")
    text += "\n## Runs of a PRAM\n\n" + wording.PRAM + _runs("pram")
    text += "\n## Runs of processes\n\n" + wording.PROCESSES + _runs("processes")
    text += "\n## Operations of tracers\n\n" + wording.META + "\n" + _meta()
    text += "\n## Parallel executions\n\n" + wording.PARALLEL + _parallel()
    text += "\n## Aggregations\n\n" + wording.AGGREGATIONS + "\n" + _aggregations()
    rows = ((code(key), a.type, a.says, code(a.example)) for key, a in ATTRIBUTES.items())
    return (
        text + "\n## Attributes\n\n" + table(("attribute", "type", "what it says", "example"), rows)
    )


def _parallel() -> str:
    """The spans of tasks that run in parallel, and what their attributes say."""
    from spanproof.vocabulary.parallel import MEANINGS, SPANS

    wording.require_same(
        [key for _says, own in SPANS.values() for key in own], MEANINGS, "attributes of tasks"
    )
    text = ""
    for name, (says, own) in SPANS.items():
        text += f"\n{code(name)}: {says}.\n" + ("\n" + _levels(own) if own else "")
    rows = ((code(k), t, says, code(eg)) for k, (t, says, eg) in MEANINGS.items())
    return text + "\n" + table(("attribute", "type", "what it says", "example"), rows)


def _operations() -> str:
    """The attributes of what clients ask of stores."""
    from spanproof.vocabulary.operations import LEVELS, MEANINGS

    wording.require_same(LEVELS, MEANINGS, "attributes of operations")
    return table(
        ("attribute", "type", "what it says", "example", "needed"),
        ((code(k), t, says, code(eg), LEVELS[k]) for k, (t, says, eg) in MEANINGS.items()),
    )


def _runs(machine: str) -> str:
    """The spans and events of a machine's run, and their attributes."""
    vocabulary = import_module(f"spanproof.vocabulary.{machine}")
    spans, meanings = vocabulary.SPANS, vocabulary.MEANINGS
    wording.require_same(
        [key for _says, levels in spans.values() for key in levels], meanings, f"of {machine}"
    )
    text = ""
    for name, (says, levels) in spans.items():
        text += f"\n{code(name)}: {says}.\n\n" + _levels(levels)
    rows = ((code(key), kind, says, code(eg)) for key, (kind, says, eg) in meanings.items())
    return text + "\n" + table(("attribute", "type", "what it says", "example"), rows)


def _meta() -> str:
    """What a tracer's operations are told with."""
    from spanproof.vocabulary.meta import MEANINGS, OPERATIONS

    spans = ((code(name), ", ".join(map(code, with_))) for name, with_ in OPERATIONS.items())
    rows = ((code(key), kind, says, code(eg)) for key, (kind, says, eg) in MEANINGS.items())
    return (
        table(("span", "what it was called with"), spans)
        + "\n"
        + table(("attribute", "type", "what it says", "example"), rows)
    )


def _aggregations() -> str:
    """The attributes of spans that tell of an aggregation."""
    from spanproof.vocabulary.aggregation import MEANINGS

    return table(
        ("attribute", "type", "what it says", "example"),
        ((code(key), type_, says, code(eg)) for key, (type_, says, eg) in MEANINGS.items()),
    )


def _levels(attributes: dict[str, str]) -> str:
    """Attributes under the level that they are asked for at."""
    from spanproof.vocabulary.conventions import RECOMMENDED, REQUIRED

    levels: dict[str, list[str]] = {REQUIRED: [], RECOMMENDED: []}
    for key, level in attributes.items():
        levels.setdefault(level, []).append(code(key))
    return "".join(f"- {level}: {', '.join(keys)}\n" for level, keys in levels.items() if keys)
