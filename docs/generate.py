# ruff: noqa: INP001, T201 - a script, not part of a package; it prints
"""Writes docs/reference from the code; with `--check`, says which pages are stale instead.

Decides how tables look. What they say is read from the code's own tables (codes, checks,
rules, schemas, options, docstrings) and, where those hold names only, from wording.py.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import components
import distributed
import interface
import pictures
import public
import rooms
import speed
import wording
from cells import code, table

REFERENCE: Final = Path(__file__).parent / "reference"
HEAD: Final = "<!-- Written by docs/generate.py; change the code, not this page. -->\n\n"


# -- the command line


def commands() -> str:
    """Every command with its arguments, from the parsers themselves."""
    from spanproof.cli import COMMANDS
    from spanproof.cli.lts import ACTIONS
    from spanproof.cli.systems import SYSTEMS

    text = "# Commands\n\n"
    text += table(
        ("command", "what it does"),
        ((f"[`{name}`](#spanproof-{name})", does) for name, does in COMMANDS.items()),
    )
    text += (
        "\nExit status: 0 holds, 1 violated, 2 usage or unreadable input, 3 unknown; "
        "130 interrupted.\n`spanproof --version` prints the version, `spanproof COMMAND --help` "
        "what a command takes.\n"
    )
    modules = {}
    for name in COMMANDS:
        modules[name] = name
        if name == "run":
            modules |= {f"run {system}": f"systems.{system}" for system in SYSTEMS}
            modules["run PROTOCOL"] = "systems.protocol"
        if name == "lts":
            modules |= {f"lts {action}": f"lts.{action}" for action in ACTIONS}
    for name, module in modules.items():
        face = import_module(f"spanproof.cli.{module.replace('-', '_')}")
        parser = face.parser("raft") if name == "run PROTOCOL" else face.parser()
        text += f"\n## spanproof {name}\n\n{parser.description}\n"
        rows = [option for group in parser._action_groups for option in _options(group)]  # noqa: SLF001 - argparse has no public list
        if rows:
            text += "\n" + table(("argument", "meaning", "default"), rows)
        if parser.epilog:
            text += f"\n{parser.epilog.strip()}\n"
    return text


def _options(group: Any) -> Iterator[tuple[str, str, str]]:
    for action in group._group_actions:  # noqa: SLF001 - as above
        if isinstance(action, argparse._HelpAction):  # noqa: SLF001 - as above
            continue
        values = "|".join(action.choices) if action.choices else action.metavar or ""
        if action.nargs == 0:
            values = ""
        if action.option_strings:
            shown = ", ".join(code(f"{o} {values}".strip()) for o in action.option_strings)
        else:
            many = {"+": "…", "?": " (may be left out)"}.get(action.nargs, "")
            shown = code(values + ("…" if many == "…" else "")) + (many if many != "…" else "")
        plain = action.default not in (None, [], "", False)
        yield shown, (action.help or "").replace("\n", " "), str(action.default) if plain else ""


# -- tables of the code


def findings() -> str:
    """Every code in a table, then its page as `spanproof explain` prints it."""
    from spanproof.report.pages import page
    from spanproof.topics.registry import CODES

    rows = (
        (f"[`{name}`](#{name.replace('.', '')})", row.severity.label, row.title)
        for name, row in CODES.items()
    )
    text = "# Finding codes\n\n" + table(("code", "severity", "what was found"), rows)
    text += (
        "\nA finding of severity error makes its check violated; warnings and notes do not, "
        "unless\n`--fail-on` says so. Below is what `spanproof explain CODE` prints.\n"
    )
    for name in CODES:
        lines = page(name).strip().splitlines()
        text += "\n" + "\n".join(f"#{line}" if line.startswith("#") else line for line in lines)
        text += "\n"
    return text


def checks() -> str:
    from spanproof.topics.registry import CHECKS, CODES

    text = "# Checks\n"
    for check in CHECKS.values():
        rows = [
            ("question", check.question),
            ("sound", check.sound),
            ("complete", check.complete),
            ("cost", check.cost),
            (
                "must be judged together",
                ", ".join(key.value for key in check.partition) or "all input",
            ),
            ("source", check.source),
            (
                "findings",
                ", ".join(
                    f"[`{c}`](findings.md#{c.replace('.', '')})" for c in CODES if c in check.codes
                ),
            ),
        ]
        text += f"\n## {check.name}\n\n" + table(("", ""), rows)
    text += "\n## What a check covered\n\n"
    return text + table(("name", "meaning"), _named(wording.COVERED))


def rules() -> str:
    from spanproof.recording.rules import RULES

    text = (
        "# Normalisation rules\n\nIn the order in which they are applied. The report counts, for "
        "each rule, the spans it touched.\n\n"
    )
    rows = ((code(r.name), r.does, "yes" if r.changes else "no") for r in RULES)
    return text + table(("rule", "what it does", "changes the table"), rows)


def facts() -> str:
    from spanproof.table import Table
    from spanproof.table.facts import facts_of
    from spanproof.table.identity import identify
    from spanproof.table.logs import Logs
    from spanproof.table.metrics import Metrics
    from spanproof.table.signal_facts import facts_of_logs, facts_of_metrics

    _same(facts_of(identify(Table.empty())), wording.FACTS, "facts")
    others = facts_of_metrics(Metrics.empty()) | facts_of_logs(Logs.empty())
    _same(others, wording.SIGNAL_FACTS, "facts")
    text = (
        "# Facts and notes\n\n`spanproof info FILE` prints the facts of a file: counts of what "
        "stands in it, before anything is\nrepaired. The JSON report has them under `inputs`.\n\n"
        "A span's key is (trace id, span id). Its parent is the span of the same trace with the "
        "parent's\nid; if several carry it, the one of the same service, else a SERVER, else the "
        "first. In Zipkin\nfiles a SERVER half that shares its id with a CLIENT half has that "
        "CLIENT as its parent.\n\n"
    )
    text += table(("fact", "meaning"), _named(wording.FACTS))
    text += "\n## Metrics and logs\n\n`info` alone has these, where a file holds any.\n\n"
    text += table(("fact", "meaning"), _named(wording.SIGNAL_FACTS))
    text += "\n## Notes\n\nOddities of a file that touch no single span.\n\n"
    return text + table(("note", "meaning"), _named(wording.NOTES))


def schema() -> str:
    from spanproof.table.schema import SCHEMAS
    from spanproof.vocabulary.dialects import Dialect
    from spanproof.vocabulary.otlp import ValueType

    _same(SCHEMAS, wording.TABLES, "tables")
    text = (
        "# The trace table\n\nThe OTel-Arrow data model as Arrow batches, one of each name in a "
        "`spanproof.Table`. Row numbers\nare ids, and every column of parents ascends. Type `text` "
        "is a dictionary of int32 codes and\nstrings.\n"
    )
    text += _batches(SCHEMAS, wording.TABLES, wording.COLUMNS)
    text += "\n## Types of attribute values\n\n"
    text += table(("number", "type"), ((t.value, code(t.name)) for t in ValueType))
    text += "\n## Bits of `spans.dialect`\n\n"
    return text + table(
        ("bit", "how the span was spelt"), ((d.value, code(d.name)) for d in Dialect)
    )


def signals() -> str:
    from spanproof.table.logs import LOGS
    from spanproof.table.metrics import METRICS
    from spanproof.table.schema import AROUND
    from spanproof.vocabulary.metrics import Data, Temporality

    text = (
        "# The tables of metrics and logs\n\nThey are built as the trace table is: "
        "`spanproof.read_mixed` gives a `Mixed` with\n`traces`, `metrics` and `logs`. Resources, "
        "scopes, their attributes, entity references and residue\nhave the columns that they have "
        "there, in a batch of their own for each signal.\n"
    )
    own = {
        name: schema
        for signal in (METRICS, LOGS)
        for name, schema in signal.schemas.items()
        if name not in AROUND and name != "residue"
    }
    _same(own, wording.SIGNAL_TABLES, "tables")
    text += _batches(own, wording.SIGNAL_TABLES, wording.SIGNAL_COLUMNS)
    text += "\n## Numbers of `metrics.data`\n\n"
    text += table(("number", "points"), ((d.value, code(d.name)) for d in Data))
    text += "\n## Numbers of `metrics.aggregation_temporality`\n\n"
    return text + table(("number", "temporality"), ((t.value, code(t.name)) for t in Temporality))


def tables() -> str:
    """Traces, metrics and logs as columns, and what is counted of them."""
    parts = "\n".join(part() for part in (schema, signals, facts))
    return "# Tables and facts\n\n" + re.sub(r"(?m)^#", "##", parts)


def _batches(schemas: dict[str, Any], tables: Mapping[str, str], columns: Mapping[str, str]) -> str:
    """A section for each batch; raises where a column has no words, or words have no column."""
    from spanproof.table.schema import ATTRIBUTES, TEXT

    text, used = "", set()
    for name, batch in schemas.items():
        text += f"\n## {name}\n\n{tables[name]}"
        if batch == ATTRIBUTES and name != "span_attributes":
            text += " Columns as in [span_attributes](#span_attributes).\n"
            continue
        rows = []
        for column in batch:
            key = f"{name}.{column.name}"
            key = key if key in columns else column.name
            used.add(key)
            kind = "text" if column.type == TEXT else column.type
            absent = "may be null" if column.nullable else ""
            rows.append((code(column.name), code(kind), absent, columns[key]))
        text += "\n\n" + table(("column", "type", "", "meaning"), rows)
    _same(used, columns, "columns")
    return text


def edges() -> str:
    from spanproof.order import EDGE_KINDS

    rows = (
        (code(kind.name.lower()), row.joins, row.cause, row.effect, row.grade, row.source)
        for kind, row in EDGE_KINDS.items()
    )
    text = (
        "# Kinds of edges\n\nWhat orders spans, or their starts, events and ends (points), and how "
    )
    text += "far it may be trusted;\nwhy, stands in [the causal order](../order.md)."
    text += "\n\n"
    return text + table(("kind", "joins", "from", "to", "grade", "source"), rows)


def attributes() -> str:
    from spanproof.vocabulary import attributes as names
    from spanproof.vocabulary import calls

    read: list[str] = []
    prefixes = {"OTHER_SYSTEMS", "OWN_SPANS", "SCOPE_KEYS"}
    for name, value in vars(names).items():
        if name.isupper() and name not in {"LOGFIRE_PENDING", "FOLLOWS_FROM"}:
            read += [value] if isinstance(value, str) else value
    _same(read, wording.ATTRIBUTES, "attributes")
    text = (
        "# Attributes that are read\n\nNo other attribute changes a verdict, but for those of "
        "[concurrent programs and of operations](semantic-conventions.md), and those that a\n"
        "[mapping of histories](configuration.md) names, and those of "
        "[consensus](consensus-events.md#spans).\nA clock is named by the first of "
        "its attributes below that the resource has, in this order:\n"
        + ", ".join(code(n) for n in names.CLOCK_DOMAIN)
        + ", `service.name`.\n\n"
    )
    text += table(("attribute", "what it is read for"), _named(wording.ATTRIBUTES))
    text += (
        "\n## Calls\n\nThese are read for labels and for [findings about requests]"
        "(../requests.md). In each line, the first that a span has counts.\n\n"
    )
    lists = (keys for name, keys in vars(calls).items() if name.isupper() and name not in prefixes)
    return text + "".join(f"- {', '.join(map(code, keys))}\n" for keys in lists)


def conventions() -> str:
    """Every span, event and attribute of concurrent programs."""
    from spanproof.vocabulary import concurrency as names
    from spanproof.vocabulary.conventions import COMMON, EVENTS, SPANS, WITHIN
    from spanproof.vocabulary.meanings import ATTRIBUTES

    used = [*COMMON, *(key for record in (*SPANS.values(), *EVENTS.values()) for key in record[1])]
    _same(used, ATTRIBUTES, "attributes of the conventions")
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

    _same([key for _says, own in SPANS.values() for key in own], MEANINGS, "attributes of tasks")
    text = ""
    for name, (says, own) in SPANS.items():
        text += f"\n{code(name)}: {says}.\n" + ("\n" + _levels(own) if own else "")
    rows = ((code(k), t, says, code(eg)) for k, (t, says, eg) in MEANINGS.items())
    return text + "\n" + table(("attribute", "type", "what it says", "example"), rows)


def _operations() -> str:
    """The attributes of what clients ask of stores."""
    from spanproof.vocabulary.operations import LEVELS, MEANINGS

    _same(LEVELS, MEANINGS, "attributes of operations")
    return table(
        ("attribute", "type", "what it says", "example", "needed"),
        ((code(k), t, says, code(eg), LEVELS[k]) for k, (t, says, eg) in MEANINGS.items()),
    )


def _runs(machine: str) -> str:
    """The spans and events of a machine's run, and their attributes."""
    vocabulary = import_module(f"spanproof.vocabulary.{machine}")
    spans, meanings = vocabulary.SPANS, vocabulary.MEANINGS
    _same([key for _says, levels in spans.values() for key in levels], meanings, f"of {machine}")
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


def consistency() -> str:
    """Levels of consistency, which implies which, and the objects that are judged."""
    from spanproof.vocabulary.consistency import EDGES, LEVELS, OBJECTS

    text = "# Levels of consistency\n\n" + wording.CONSISTENCY
    for lattice, levels in LEVELS.items():
        text += f"\n## {wording.LATTICES[lattice]}\n\n"
        rows = ((code(name), level.short, level.promises) for name, level in levels.items())
        text += table(("level", "in papers", "what clients may rely on"), rows)
        if EDGES[lattice]:
            text += "\nWhat implies what:\n\n"
            edges = (
                (code(edge.stronger), code(edge.weaker), edge.source) for edge in EDGES[lattice]
            )
            text += table(("stronger", "weaker", "source"), edges)
    rows = []
    for name, kind in OBJECTS.items():
        first = "nil" if kind.initial is None else kind.initial
        functions = ", ".join(map(code, kind.functions)) or "`r`, `w`, `append` in transactions"
        rows.append((code(name), functions, first, ", ".join(kind.lattices)))
    text += "\n## Objects\n\n" + wording.OBJECTS + "\n"
    return text + table(("object", "functions", "holds at first", "levels of"), rows)


def _levels(attributes: dict[str, str]) -> str:
    """Attributes under the level that they are asked for at."""
    from spanproof.vocabulary.conventions import RECOMMENDED, REQUIRED

    levels: dict[str, list[str]] = {REQUIRED: [], RECOMMENDED: []}
    for key, level in attributes.items():
        levels.setdefault(level, []).append(code(key))
    return "".join(f"- {level}: {', '.join(keys)}\n" for level, keys in levels.items() if keys)


def report() -> str:
    from spanproof.report.schema import schema as published

    text = "# The JSON report\n\n"
    whole = published()
    text += f"{whole['description']} `spanproof schema` prints the JSON Schema.\n\n"
    text += "## The whole\n\n" + _properties(whole)
    for name, part in whole["$defs"].items():
        if "properties" in part:
            text += f"\n## {name}\n\n" + _properties(part)
    text += "\n## Figures\n\n" + table(("figure", "meaning"), _named(wording.FIGURES))
    return text


def _properties(part: dict[str, Any]) -> str:
    rows = []
    for name, value in part["properties"].items():
        kind = value.get("$ref", "").rpartition("/")[2] or value.get("type", "")
        if "items" in value:
            item = value["items"]
            kind = f"array of {item.get('$ref', '').rpartition('/')[2] or item.get('type', '')}"
        if "const" in value or "enum" in value:
            kind = ", ".join(code(v) for v in value.get("enum", [value.get("const")]))
        always = "always" if name in part.get("required", ()) else ""
        rows.append((code(name), kind, always, value.get("description", "")))
    return table(("member", "type", "", "meaning"), rows)


# -- putting it together


def _named(rows: dict[str, str]) -> Iterator[tuple[str, str]]:
    return ((code(name), meaning) for name, meaning in rows.items())


def _same(code_names: Iterable[str], worded: Iterable[str], what: str) -> None:
    missing, extra = set(code_names) - set(worded), set(worded) - set(code_names)
    if missing or extra:
        sys.exit(f"docs/wording.py, {what}: not worded {sorted(missing)}, gone {sorted(extra)}")


PAGES: Final[dict[str, Callable[[], str]]] = {
    "attributes.md": attributes,
    "checks.md": checks,
    "collector-components.md": components.page,
    "commands.md": commands,
    "consistency.md": consistency,
    "../images/consistency.svg": pictures.history,
    "edges.md": edges,
    "../images/cap.svg": pictures.cap,
    "../images/flp.svg": pictures.flp,
    "../images/figure-8.svg": pictures.figure_8,
    "findings.md": findings,
    "normalisation.md": rules,
    **{file: partial(interface.page, file) for file in public.PAGES},
    "report.md": report,
    "../images/lts.svg": pictures.lts,
    "../images/metrics.svg": pictures.metrics,
    "../images/pram.svg": pictures.pram,
    "../images/scaling.svg": pictures.scaling,
    "semantic-conventions.md": conventions,
    "../images/space-time.svg": pictures.space_time,
    "speed.md": speed.page,
    "tables.md": tables,
    "../images/turing-growth.svg": pictures.turing_growth,
    "../images/turing-states.svg": pictures.turing_states,
    "../images/turing-tape.svg": pictures.turing_tape,
}


def questions() -> str:
    from spanproof.topics.registry import CHECKS

    return table(("check", "asks"), ((code(name), row.question) for name, row in CHECKS.items()))


def thresholds() -> str:
    from dataclasses import fields

    from spanproof.vocabulary.thresholds import Thresholds

    rows = (
        (code(row.name.replace("_", "-")), f"{row.default:g}", row.metadata["meaning"])
        for row in fields(Thresholds)
    )
    return table(("name", "default", "meaning"), rows)


ROOT: Final = Path(__file__).parents[1]
PARTS: Final = {  # of pages that are written by hand: what stands between the marks of that name
    "README.md": {"checks": questions, "figures": speed.chosen},
    "docs/architecture.md": {"map": rooms.plan},
    "docs/requests.md": {"thresholds": thresholds},
    "docs/reference/consensus-events.md": {
        "properties": distributed.needs,
        "events": distributed.events,
        "spans": distributed.phases,
        "summaries": distributed.summaries,
    },
    "docs/reference/simulation.md": {
        "conditions": distributed.conditions,
        "mutants": distributed.mutants,
    },
}


def texts() -> Iterator[tuple[Path, str]]:
    """Every file that is generated, whole or in part, as it should be."""
    for name, write in PAGES.items():
        yield (REFERENCE / name).resolve(), HEAD + write()
    for name, parts in PARTS.items():
        text = (ROOT / name).read_text("utf-8")
        for mark, write in parts.items():
            begin, end = f"<!-- {mark}: docs/generate.py -->\n", f"<!-- end of {mark} -->\n"
            text = text[: text.index(begin)] + begin + write() + text[text.index(end) :]
        yield ROOT / name, text


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing; fail if stale")
    only_check = parser.parse_args().check
    stale = []
    for path, text in texts():
        if path.is_file() and path.read_text("utf-8") == text:
            continue
        stale.append(path)
        if not only_check:
            path.write_text(text, "utf-8")
    for path in stale:
        name = path.relative_to(ROOT).as_posix()
        print(f"{name}: {'stale' if only_check else 'written'}")
    if stale and only_check:
        print("run: python docs/generate.py")
    return 1 if stale and only_check else 0


if __name__ == "__main__":
    sys.exit(main())
