"""The pages of the attributes that are read, the kinds of edges, and the consistency levels."""

from __future__ import annotations

import wording
from cells import code, named, table


def attributes() -> str:
    from spanproof.vocabulary import attributes as names
    from spanproof.vocabulary import calls

    read: list[str] = []
    no_names = {"DATABASES", "GRPC_CODES", "OTHER_SYSTEMS", "OWN_SPANS", "SCOPE_KEYS"}
    no_names |= {"CACHES", "MYSQL", "PLANNERS", "MAIN_THREADS", "PROBE_SCOPE", "EXTENSION_SCOPE"}
    for name, value in vars(names).items():
        if name.isupper() and name not in {"LOGFIRE_PENDING", "FOLLOWS_FROM"}:
            read += [value] if isinstance(value, str) else value
    wording.require_same(read, wording.ATTRIBUTES, "attributes")
    text = (
        "# Attributes that are read\n\nThese attributes can change a verdict. The only others that "
        "can are those of\n[concurrent programs and store operations](semantic-conventions.md), "
        "those of\n[consensus](protocols.md#spans), and those that your "
        "[mappings](configuration.md) name.\n\nA clock is identified by the first of these "
        "attributes that the resource has:\n"
        + ", ".join(code(n) for n in names.CLOCK_DOMAIN)
        + ", `service.name`.\n\n"
    )
    text += table(("attribute", "purpose"), named(wording.ATTRIBUTES))
    text += (
        "\n## Calls\n\nThese attributes are used for labels and for [findings about requests]"
        "(../requests.md).\nEach line lists alternatives, and the first one that a span has is "
        "used.\n\n"
    )
    lists = (keys for name, keys in vars(calls).items() if name.isupper() and name not in no_names)
    return text + "".join(f"- {', '.join(map(code, keys))}\n" for keys in lists)


def edges() -> str:
    from spanproof.order import EDGE_KINDS

    rows = (
        (code(kind.name.lower()), row.joins, row.cause, row.effect, row.grade, row.source)
        for kind, row in EDGE_KINDS.items()
    )
    text = """\
# Kinds of edges

An edge of [the causal order](../order.md) states that one thing happened before another. It joins
either two spans or two points. A point is the start of a span, one of its events, or its end. A
*definite* edge holds whatever the instrumentation did. An *assumed* edge depends on how the program
and its instrumentation behave, so it may not hold in your system.

"""
    return text + table(("kind", "joins", "from", "to", "grade", "source"), rows)


def consistency() -> str:
    """Levels of consistency, which implies which, and the objects that are judged."""
    from spanproof.vocabulary.consistency import EDGES, LEVELS, OBJECTS

    text = "# Levels of consistency\n\n" + wording.CONSISTENCY
    for lattice, levels in LEVELS.items():
        text += f"\n## {wording.LATTICES[lattice]}\n\n"
        rows = ((code(name), level.short, level.promises) for name, level in levels.items())
        text += table(("level", "in papers", "guarantee"), rows)
        if EDGES[lattice]:
            text += "\nEach stronger level implies the weaker one:\n\n"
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
    return text + table(("object", "functions", "initial value", "kinds of levels"), rows)
