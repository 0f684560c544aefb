"""Makes the tables of `index_worlds.py` in real databases, and asks how they can read them.

A planner takes the plan that it thinks cheapest, which for few rows says little about an index.
So each is asked several times, with fewer indexes to choose from, or with a forced one.
"""

import itertools
import re
import sqlite3
import uuid
from contextlib import closing, suppress
from typing import NamedTuple

import psycopg
import pymysql
from tests.support.index_worlds import FEW, NAMES, VALUES, list_leaves, quote

from spanproof.serve.dev.catalogs import reading
from spanproof.serve.dev.catalogs.logins import Login

_TABLE = "TABLE t ({{id}} {}, {{num}} int, {{mail}} varchar(40) {}, {{body}} text {}, {{made}} {}"
_TABLE += ", {{status}} varchar(9), {{paid}} boolean, {{gone}} date)"


class Reach(NamedTuple):
    """What some plan does.

    narrows  it reads only the rows, or the partitions, for some values of a column that has many
    sorts    it reads the rows in the order of the query, so it can stop at the LIMIT
    """

    narrows: bool
    sorts: bool


def _write_table(schema, time_type):
    collations = (name and f"COLLATE {name}" for name in schema.collations.values())
    key = "integer" if schema.levels else "integer PRIMARY KEY"
    return f"CREATE {_TABLE.format(key, *collations, time_type)}"


def _write_keys(index):
    keys = f"({', '.join(map(str, index.keys))})"
    return f"{keys} WHERE {index.predicate}" if index.predicate else keys


def _list_subsets(items):
    return [one for n in range(len(items) + 1) for one in itertools.combinations(items, n)]


def _is_pruned(schema, leaves):
    """Partitions by a hash, a month or a column with few values each grow with the table."""
    return any(
        not {leaf.split("_")[nth] for leaf in leaves} >= {"0", "1"}
        for nth, level in enumerate(schema.levels, 1)
        if level.method == "RANGE" and level.key.function != "month"
    )


class Sqlite:
    system = "sqlite"

    def __init__(self, folder):
        self._folder, self.marks = folder, '""'
        self._database = sqlite3.connect(folder / "db", isolation_level=None, cached_statements=0)
        self.execute, self.close = self._database.execute, self._database.close
        self.execute("PRAGMA synchronous = OFF")

    def create(self, schema):
        self.execute("DROP TABLE IF EXISTS t")
        self.execute(quote(_write_table(schema, "datetime"), self.marks))
        for nth, index in enumerate(schema.indexes):
            marks = ("[]", '""', "``")[nth]
            self.execute(quote(f"CREATE INDEX i{nth} ON t {_write_keys(index)}", marks))

    def read_catalog(self):
        return reading.read_sqlite(("db", "", ""), Login(folder=str(self._folder)))

    def drop_index(self, name):
        self.execute(f"DROP INDEX {name}")

    def ask(self, statement):
        names = [row[1] for row in self.execute("PRAGMA index_list(t)")]
        plans = [self._explain(statement, dropped) for dropped in _list_subsets(names)]
        for name in names:
            with suppress(sqlite3.OperationalError):  # a partial index does not have its rows
                plans.append(self._explain(statement.replace(" t ", f" t INDEXED BY {name} ")))
        return Reach(*map(any, zip(*plans, strict=True)))

    def _explain(self, statement, dropped=()):
        self.execute("BEGIN")
        try:
            for name in dropped:
                self.drop_index(name)
            steps = [row[3] for row in self.execute(f"EXPLAIN QUERY PLAN {statement}")]
        finally:
            self.execute("ROLLBACK")
        reads = [step for step in steps if step.startswith(("SCAN", "SEARCH"))]
        searched = [{*re.findall(r"([^( ]+?)[=<>]+\?", step)} - {*FEW} for step in reads]
        return Reach(all(searched), "USE TEMP B-TREE FOR ORDER BY" not in steps)


class Postgres:
    """Its tables are empty, and it scans or sorts only if it must."""

    system, marks = "postgresql", '""'
    _KEYS = """SELECT c.relname, amname, coalesce(pg_partition_root(c.oid), c.oid)::regclass::text,
        array(SELECT pg_get_indexdef(c.oid, k, true) FROM generate_series(1, i.indnkeyatts) k)
        FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid JOIN pg_am m ON m.oid = c.relam
        WHERE c.relnamespace = 'public'::regnamespace"""

    def __init__(self, folder):
        name, where = f"p{uuid.uuid4().hex}", {"host": folder, "user": "test", "autocommit": True}
        with psycopg.connect(**where, dbname="postgres") as server:
            server.execute(f"CREATE DATABASE {name}")
        self._database = psycopg.connect(**where, dbname=name, prepare_threshold=None)
        self.execute, self.close = self._database.execute, self._database.close
        self._address = name, folder, ""
        self.execute("CREATE EXTENSION btree_gin; CREATE EXTENSION btree_gist")
        self.execute("SET enable_seqscan = off; SET enable_sort = off; SET jit = off")

    def create(self, schema):
        self._schema = schema
        script = ["DROP TABLE IF EXISTS t", _write_table(schema, "timestamp") + self._divide(0)]
        for depth, level in enumerate(schema.levels):
            middle = VALUES[level.key.column][2]
            bounds = {
                "RANGE": (f"FROM (MINVALUE) TO ({middle})", f"FROM ({middle}) TO (MAXVALUE)"),
                "LIST": ("IN ('open', 'new')", "IN ('done')"),
                "HASH": [f"WITH (MODULUS 2, REMAINDER {n})" for n in (0, 1)],
            }[level.method]
            script += (
                f"CREATE TABLE {name}_{n} PARTITION OF {name} FOR VALUES {bounds[n]}"
                + self._divide(depth + 1)
                for name, n in itertools.product(list_leaves(schema.levels[:depth]), (0, 1))
            )
        for nth, index in enumerate(schema.indexes):
            rest = f"USING {index.method or 'btree'} {_write_keys(index)}"
            script += (f"CREATE INDEX i{nth}_{on} ON {on} {rest}" for on in index.leaves or "t")
        self.execute(quote(";".join(script), self.marks))

    def _divide(self, depth):
        levels = self._schema.levels[depth : depth + 1]
        return "".join(f" PARTITION BY {one.method} ({one.key})" for one in levels)

    def read_catalog(self):
        return reading.read_postgresql(self._address, Login("test"))

    def drop_index(self, name):
        self.execute(f"DROP INDEX {name}")

    def ask(self, statement):
        rows = self.execute(self._KEYS).fetchall()
        self._indexes = {name: (method, keys) for name, method, _root, keys in rows}
        groups = {}  # the indexes that one `Index` has made
        for root in sorted({row[2] for row in rows} - {"t_pkey"}):
            groups.setdefault(re.sub(r"^(i\d)_.*", r"\1", root), set()).add(root)
        reads = {}  # by partition: what each plan does there
        for dropped in _list_subsets([*groups.values()]):
            with self._database.transaction(force_rollback=True):
                if dropped:
                    self.drop_index(", ".join(itertools.chain(*dropped)))
                [[plan]] = self.execute(f"EXPLAIN (FORMAT JSON) {statement}").fetchone()
            for leaf, reach in self._list_reads(plan["Plan"]):
                reads.setdefault(leaf, []).append(reach)
        by_leaf = [Reach(*map(any, zip(*own, strict=True))) for own in reads.values()]
        narrows = _is_pruned(self._schema, reads) or all(one.narrows for one in by_leaf)
        return Reach(narrows, all(one.sorts for one in by_leaf))

    def _list_reads(self, node, is_sorted=True):
        if "Relation Name" in node:
            yield node["Relation Name"], Reach(self._narrows(node), is_sorted)
        for child in node.get("Plans", ()):
            yield from self._list_reads(child, is_sorted and node["Node Type"] != "Sort")

    def _narrows(self, node):
        if "Index Name" not in node:
            combine = all if node["Node Type"] == "BitmapOr" else any
            return combine(map(self._narrows, node.get("Plans", ())))
        method, keys = self._indexes[node["Index Name"]]
        tested = self._find_columns(node.get("Index Cond", ""))
        columns = [self._find_columns(key)[0] for key in keys]
        if method == "btree":  # it would also go through a whole B-tree to test a later key
            columns = itertools.takewhile(tested.__contains__, columns)
        return any(column in tested and column not in FEW for column in columns)

    @staticmethod
    def _find_columns(text):
        names = "|".join(NAMES.get(one, one) for one in (*VALUES, *FEW))
        return re.findall(rf"(?<!::)\b(?:{names})\b", text)


class Mariadb:
    """It has no switch against scans, so its table has 2,000 rows."""

    system, marks = "mariadb", "``"
    # No two columns with few values, nor one and a partition, may imply each other.
    _ROWS = """INSERT INTO t SELECT seq, seq, concat(lpad(seq, 4, '0'), 'v'),
        concat(lpad(seq, 4, '0'), 'v'), '2020-01-01' + INTERVAL seq DAY,
        elt(1 + seq % 3, 'open', 'new', 'done'), seq % 7 < 3, if(seq % 5, NULL, '2020-01-01')
        FROM seq_1_to_2000"""

    def __init__(self, socket):
        name = f"p{uuid.uuid4().hex}"
        database = pymysql.connect(unix_socket=socket, autocommit=True)
        self._cursor, self.close = database.cursor(pymysql.cursors.DictCursor), database.close
        self._address = name, socket, ""
        self.execute(f"CREATE DATABASE {name} COLLATE utf8mb4_general_ci")
        database.select_db(name)

    def execute(self, statement):
        self._cursor.execute(statement)
        return self._cursor.fetchall()

    def create(self, schema):
        self._schema, table = schema, _write_table(schema, "datetime").removesuffix(")")
        for nth, index in enumerate(schema.indexes):
            table += f", {index.method} KEY i{nth} {_write_keys(index)}"
            table += " IGNORED" if index.is_invisible else ""
        self.execute(quote(f"CREATE OR REPLACE{table[6:]}) {self._divide()}", self.marks))
        self.execute(self._ROWS)
        self.execute("ANALYZE TABLE t")

    def _divide(self):
        if not self._schema.levels:
            return ""
        (method, key), *others = self._schema.levels
        if method == "HASH":
            return f"PARTITION BY HASH ({key}) (PARTITION t_0, PARTITION t_1)"
        middle = {"year": 2023, "month": 4, "to_days": "to_days('2023-01-01')"}.get(key.function)
        bounds = f"LESS THAN ({middle or VALUES[key.column][2]})", "LESS THAN (MAXVALUE)"
        if method == "LIST":
            bounds = "IN ('open', 'new')", "IN ('done')"
        text = f"PARTITION BY {method} {'' if key.function else 'COLUMNS'} ({key})"
        text += "".join(f" SUBPARTITION BY HASH ({one.key}) SUBPARTITIONS 2" for one in others)
        parts = [f"PARTITION t_{n} VALUES {bound}" for n, bound in enumerate(bounds)]
        if key.function:  # a range always reads the first, where invalid dates would be
            parts.insert(0, "PARTITION t_none VALUES LESS THAN (0)")
        return f"{text} ({', '.join(parts)})"

    def read_catalog(self):
        return reading.read_mysql(self._address, Login("test"))

    def drop_index(self, name):
        self.execute(f"DROP INDEX {name} ON t")

    def ask(self, statement):
        usable = "SHOW INDEX FROM t WHERE ignored = 'NO' AND seq_in_index = 1"
        names = [f"`{row['Key_name']}`" for row in self.execute(usable)]
        hints = [f"FORCE INDEX ({', '.join(some)})" for some in _list_subsets(names) if some]
        plans = [self._explain(statement.replace("FROM t", f"FROM t {h}")) for h in ("", *hints)]
        return Reach(*map(any, zip(*plans, strict=True)))

    def _explain(self, statement):
        [plan] = self.execute(f"EXPLAIN PARTITIONS {statement}")
        if plan["table"] is None:  # it has looked a unique value up already
            return Reach(narrows=True, sorts=True)
        is_search = plan["type"] not in ("ALL", "index") and int(plan["rows"].split()[0]) < 100
        is_pruned = _is_pruned(self._schema, (plan["partitions"] or "").split(","))
        return Reach(is_search or is_pruned, "filesort" not in plan["Extra"])


def open_planner(request, system):
    """Return it as a context manager. `request` is that of pytest, for the server's fixture."""
    if system == "sqlite":
        return closing(Sqlite(request.getfixturevalue("tmp_path_factory").mktemp("planner")))
    if system == "postgresql":
        return closing(Postgres(request.getfixturevalue("postgres_folder")))
    return closing(Mariadb(request.getfixturevalue("mysql_socket")))
