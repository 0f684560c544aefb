"""How each ORM of Node does in one query what a loop does row by row.

tests/probe/node/orms applies each of these. For an ORM with hooks of its own in the probe, it does
so in the oldest supported and the newest release.
"""

from __future__ import annotations

from typing import Final

_SENTENCES: Final = {
    "select": "load the relation in the query before the loop, with {relation}; "
    "or load all rows at once, with {keys}",
    "count": "count for all items before the loop, with {count}",
    "insert": "collect the rows, and call {insert} after the loop",
    "update": "if all rows get the same values, call {update} once, with {keys}",
    "delete": "call {delete} once, with {keys}",
}
_WORDS: Final = {
    "prisma": {
        "relation": "include: { … }",
        "keys": "where: { …: { in: ids } }",
        "count": "groupBy({ by: …, _count: true })",
        "insert": "createMany({ data: rows })",
        "update": "updateMany(…)",
        "delete": "deleteMany(…)",
    },
    "drizzle": {
        "relation": "leftJoin(…) or findMany({ with: … })",
        "keys": "where(inArray(…, ids))",
        "count": "count() and groupBy(…)",
        "insert": "insert(…).values(rows)",
        "update": "update(…)",
        "delete": "delete(…)",
    },
    "kysely": {
        "relation": "leftJoin(…)",
        "keys": 'where(…, "in", ids)',
        "count": "fn.countAll() and groupBy(…)",
        "insert": "insertInto(…).values(rows)",
        "update": "updateTable(…)",
        "delete": "deleteFrom(…)",
    },
    "typeorm": {
        "relation": "relations: { … }",
        "keys": "In(ids)",
        "count": "createQueryBuilder() and groupBy(…)",
        "insert": "insert(rows)",
        "update": "update(…)",
        "delete": "delete(…)",
    },
    "sequelize": {
        "relation": "include: …",
        "keys": "where: { …: ids }",
        "count": "count({ group: … })",
        "insert": "bulkCreate(rows)",
        "update": "update(…)",
        "delete": "destroy(…)",
    },
    "knex": {
        "relation": "leftJoin(…)",
        "keys": "whereIn(…, ids)",
        "count": "count() and groupBy(…)",
        "insert": "insert(rows)",
        "update": "update(…)",
        "delete": "delete()",
    },
    # These lack the kinds for which the ORM has no way that works on every database.
    "objection": {
        "relation": "withGraphFetched(…)",
        "keys": "whereIn(…, ids)",
        "update": "patch(…)",
        "delete": "delete()",
    },
    "bookshelf": {"relation": "withRelated: […]", "keys": 'where(…, "in", ids)'},
    "lucid": {
        "relation": "preload(…)",
        "keys": "whereIn(…, ids)",
        "insert": "db.table(…).multiInsert(rows)",  # createMany() inserts row by row
        "update": "update(…)",
        "delete": "delete()",
    },
    "mikro-orm": {
        "relation": "populate: […]",
        "keys": "{ $in: ids }",
        "insert": "insertMany(…)",
        "update": "nativeUpdate(…)",
        "delete": "nativeDelete(…)",
    },
}
_SKIPPED: Final = {  # by a write of many rows
    "typeorm": "; this skips the cascades of save() and remove()",
    **dict.fromkeys(("sequelize", "lucid", "mikro-orm"), "; this skips the hooks of each row"),
}
_UNRELATE: Final = (  # Objection's delete() on such a relation deletes the related rows themselves
    "; if the loop removes links of a many-to-many relation, keep unrelate in place of delete"
)


def advise_in_node(orm: str, kind: str, *, is_in_graphql: bool) -> str:
    """Return "" if the general advice is all that is known. `kind` is that of the statement."""
    kind, words = "select" if kind == "lookup" else kind, _WORDS.get(orm, {})
    if is_in_graphql and kind == "select":  # a resolver has no loop, and no query before it
        keys = words.get("keys", "IN (…)")
        return (
            f"load all rows at once, with {keys}; in a resolver, let a DataLoader collect the ids"
        )
    if ("relation" if kind == "select" else kind) not in words:
        return ""
    sentence = _SENTENCES[kind].format(**words)
    if (orm, kind) == ("objection", "delete"):
        return sentence + _UNRELATE
    return sentence if kind in ("select", "count") else sentence + _SKIPPED.get(orm, "")
