"""Draws a table with indexes and partitions, and queries on it, for each of three databases.

All texts name a column as `{name}`, which `quote` spells for one database.
"""

import re
from typing import NamedTuple

NAMES = {"mail": "E-Mail", "body": "text"}  # one needs quotes, and one is also a type
TEXTS = ("mail", "body")
MANY = ("num", "made", *TEXTS)  # each row has its own value, as for `id`
FEW = ("status", "paid", "gone")  # each value is that of many rows
COLLATIONS = {
    "postgresql": ('"C"', '"default"', '"POSIX"'),
    "sqlite": ("NOCASE", "BINARY", "RTRIM"),
    "mariadb": ("utf8mb4_bin", "utf8mb4_general_ci"),
}
# By column: two values among the last of 2,000 rows, and the bound between two partitions.
VALUES = {
    **dict.fromkeys(("id", "num"), ("1990", "1995", "1000")),
    **dict.fromkeys(TEXTS, ("'1990v'", "'1995v'", "'1000v'")),
    "made": ("'2025-06-10'", "'2025-06-15'", "'2023-01-01'"),
    "status": ("'open'", "'new'", ""),
}
ON_FEW = {
    "{status} = 'open'": "status",
    "{status} = 'done'": "status",
    "{status} IN ('open', 'new')": "status",
    "{status} <> 'new'": "status",
    "{paid} = TRUE": "paid",
    "{gone} IS NULL": "gone",
}
PREDICATES = (
    "{status} = 'open'",
    "{gone} IS NULL",
    "{mail} IS NOT NULL",
    "{status} = 'open' AND {gone} IS NULL",
    "{status} = 'open' OR {gone} IS NULL",
)


class Key(NamedTuple):
    """Of an index or an ORDER BY, or the left side of a comparison."""

    column: str
    function: str = ""
    collation: str = ""
    suffix: str = ""  # a prefix's length, an operator class, an order

    def __str__(self):
        text = f"{self.function}({{{self.column}}})" if self.function else f"{{{self.column}}}"
        if self.collation:
            text += f" COLLATE {self.collation}"
        return f"{text} {self.suffix}".rstrip()


class Index(NamedTuple):
    """`leaves` are the partitions that have it, if it is not made on the table."""

    keys: tuple[Key, ...]
    method: str = ""
    predicate: str = ""
    is_invisible: bool = False
    leaves: tuple[str, ...] = ()

    @property
    def columns(self):
        return {key.column for key in self.keys}

    @property
    def predicate_columns(self):
        return {*re.findall(r"{(\w+)}", self.predicate)}


class Level(NamedTuple):
    """It divides each partition of the level above into two."""

    method: str
    key: Key


class Schema(NamedTuple):
    system: str
    collations: dict[str, str]
    levels: tuple[Level, ...]
    indexes: tuple[Index, ...]


class Filter(NamedTuple):
    """`kind` is "=", "in", "range", "like", "function" or "few"."""

    kind: str
    key: Key
    text: str


class Query(NamedTuple):
    """It wants the rows that pass all `filters`, and one of the `branches` if it has any."""

    filters: tuple[Filter, ...] = ()
    branches: tuple[Filter, ...] = ()
    order: tuple[Key, ...] = ()

    @property
    def tests(self):
        return (*self.filters, *self.branches)

    def __str__(self):
        text, tests = "SELECT * FROM t", [one.text for one in self.filters]
        if self.branches:
            tests.append(f"({' OR '.join(one.text for one in self.branches)})")
        if tests:
            text += f" WHERE {' AND '.join(tests)}"
        if self.order:
            text += f" ORDER BY {', '.join(map(str, self.order))} LIMIT 5"
        return text


def quote(text, marks):
    """`marks` are the two around a name."""
    return re.sub(r"{(\w+)}", lambda one: NAMES.get(one[1], one[1]).join(marks), str(text))


def list_leaves(levels):
    """A partition's name has a digit for each level."""
    leaves = ["t"]
    for _ in levels:
        leaves = [f"{name}_{digit}" for name in leaves for digit in "01"]
    return leaves


def _maybe(draw, share, choices):
    return draw.choice(choices) if draw.random() < share else ""


def draw_schema(draw, system):
    collations = {column: _maybe(draw, 0.4, COLLATIONS[system]) for column in TEXTS}
    levels = _draw_levels(draw, system) if system != "sqlite" and draw.random() < 0.4 else ()
    draw_index = {"postgresql": _draw_in_postgresql, "sqlite": _draw_in_sqlite}.get(
        system, _draw_in_mariadb
    )
    indexes = tuple(draw_index(draw, levels) for _ in range(draw.randint(1, 3)))
    return Schema(system, collations, levels, indexes)


def _draw_levels(draw, system):
    first = [Level("RANGE", Key(column)) for column in ("made", "num", "mail")]
    first += [Level("LIST", Key("status")), Level("HASH", Key("num"))] * 2
    if system == "mariadb":
        first += (Level("RANGE", Key("made", name)) for name in ("year", "to_days", "month"))
        second = [Level("HASH", Key("id"))]
    else:
        first += Level("RANGE", Key("mail", "lower")), Level("RANGE", Key("mail", "", '"C"'))
        second = [Level("HASH", Key("id")), Level("RANGE", Key("id"))]
    top = draw.choice(first)
    return (top, draw.choice(second)) if top.method != "HASH" and draw.random() < 0.3 else (top,)


def _draw_columns(draw):
    columns = draw.sample(MANY, draw.choice((1, 1, 2)))
    return [draw.choice(FEW), *columns][: draw.randint(1, 3)] if draw.random() < 0.25 else columns


def _draw_key(draw, system, column, functions=("lower", "upper")):
    if column not in TEXTS:
        return Key(column)
    return Key(column, _maybe(draw, 0.25, functions), _maybe(draw, 0.3, COLLATIONS[system]))


def _draw_in_sqlite(draw, _levels):
    keys = (
        _draw_key(draw, "sqlite", column, ("lower", "upper", "trim"))._replace(
            suffix=_maybe(draw, 0.3, ("DESC", "ASC"))
        )
        for column in _draw_columns(draw)
    )
    return Index(tuple(keys), predicate=_maybe(draw, 0.25, PREDICATES))


def _draw_in_postgresql(draw, levels):
    method = _maybe(draw, 0.45, ("hash", "brin", "gin", "gist", "spgist"))
    columns = _draw_columns(draw)
    if method in ("hash", "spgist"):  # they take one column
        columns = [draw.choice(TEXTS if method == "spgist" else MANY)]
    keys = []
    for column in (column for column in columns if not (method and column == "paid")):
        suffixes = ["DESC", "NULLS FIRST", "DESC NULLS LAST", "NULLS LAST"]
        if column in TEXTS:
            suffixes += ["text_pattern_ops"] * 6
        key = _draw_key(draw, "postgresql", column, ("lower", "upper", "md5"))
        keys.append(key if method else key._replace(suffix=_maybe(draw, 0.5, suffixes)))
    leaves = list_leaves(levels) if levels and draw.random() < 0.6 else []
    leaves = draw.choice((leaves, leaves, leaves[:1], leaves[1:]))
    predicate = _maybe(draw, 0.2, PREDICATES)
    return Index(tuple(keys or [Key("num")]), method, predicate, leaves=tuple(leaves))


def _draw_in_mariadb(draw, levels):
    if not levels and draw.random() < 0.2:  # UNIQUE on a whole TEXT is a hash
        method = draw.choice(("FULLTEXT", "UNIQUE"))
        return Index((Key(draw.choice(TEXTS)),), method)
    keys = []
    for column in _draw_columns(draw):
        length = {"body": "(9)", "mail": _maybe(draw, 0.25, ["(9)"])}.get(column, "")
        keys.append(Key(column, suffix=f"{length} {_maybe(draw, 0.3, ['DESC'])}"))
    return Index(tuple(keys), is_invisible=draw.random() < 0.2)


def draw_query(draw, schema):
    """Most of its keys are those of the schema, or differ from one in a single respect."""
    own = [key for index in schema.indexes for key in index.keys]
    own += (level.key for level in schema.levels)
    own = [key for key in own if key.column not in FEW]

    def draw_key():
        near = draw.choice(own) if own and draw.random() < 0.7 else Key(draw.choice(MANY))
        other = _draw_key(draw, schema.system, near.column)
        function = near.function if near.function in ("lower", "upper") else ""
        return Key(
            near.column,
            draw.choice((function, function, other.function)),
            draw.choice((near.collation, other.collation)),
        )

    def draw_filters(n):
        keys = {key.column: key for key in (draw_key() for _ in range(n))}
        return tuple(_draw_filter(draw, schema.system, key) for key in keys.values())

    texts = {ON_FEW[text]: text for text in draw.sample([*ON_FEW], draw.choice((0, 0, 1, 2)))}
    few = tuple(Filter("few", Key(column), text) for column, text in texts.items())
    shape = draw.random()
    if shape < 0.1:
        return Query(few, draw_filters(2))
    if shape < 0.6:
        return Query(few + draw_filters(draw.choice((1, 1, 2))))
    keys = [draw_key(), *draw.choice(([], [], [Key("id")], [draw_key()]))]
    orders = ["DESC"] if schema.system == "mariadb" else ["DESC", "DESC NULLS LAST", "NULLS FIRST"]
    order = {key.column: key._replace(suffix=_maybe(draw, 0.6, orders)) for key in keys}
    return Query(few + draw_filters(draw.choice((0, 0, 1))), order=tuple(order.values()))


def _draw_filter(draw, system, key):
    low, high, _bound = VALUES[key.column]
    forms = [("=", f"{key} = {low}"), ("=", f"{low} = {key}"), ("in", f"{key} IN ({low}, {high})")]
    forms += ("range", f"{key} > {low}"), ("range", f"{key} BETWEEN {low} AND {high}")
    if key.collation:
        forms.append(("=", f"{key._replace(collation='')} = {low} COLLATE {key.collation}"))
    if key.column in TEXTS:
        other = Key(key.column, "trim" if system == "sqlite" else "md5")
        forms += ("like", f"{key} LIKE '1990%'"), ("function", f"{other} = {low}")
    kind, text = draw.choice(forms)
    return Filter(kind, Key(key.column) if kind == "function" else key, text)
