"""Catalogs that are written by hand, so that no database has to run."""

from spanproof.calls.catalog import BY_HASH, Catalog, Index, Key, Table, encode_catalog
from spanproof.topics.requests.growth import read_statement
from spanproof.topics.requests.missing_index import find_unserved

COLUMNS = dict.fromkeys(("id", "slug", "title", "status", "person_id"), "")
COLUMNS |= {"featured": "few", "made": "time"}


def index(keys, **fields):
    return Index(tuple(keys.split()), **fields)


HASH = index("slug", method="hash", details=(Key(lacks=("range", "order")),))
BRIN = index("slug", method="brin", details=(Key(lacks=("order",)),))


def partition(method, keys, **fields):
    """Return one level of partitions, as the readers describe it."""
    lacks = ("range", "order") if method == BY_HASH else ("order",)
    return index(keys, method=method, details=(Key(lacks=lacks),) * len(keys.split()), **fields)


def make_table(*indexes, name="post", **fields):
    """Return a growing table with a primary key and these indexes."""
    fields = {"columns": COLUMNS, "has_inserts": True} | fields
    return Table(name, indexes=(index("id", is_unique=True), *indexes), **fields)


def find_flaws(statement, *tables, system="postgresql"):
    """Return the indexes that the statement lacks."""
    catalog = encode_catalog(Catalog(system, tables))
    return [*find_unserved(read_statement(statement, catalog))]
