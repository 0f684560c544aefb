"""The three drivers for PostgreSQL."""

import asyncio
import sys
from contextlib import suppress

import asyncpg
import psycopg
import psycopg2
import psycopg2.extras
from psycopg import sql

HOST = sys.argv[1]
ADDRESS = f"host={HOST} user=test dbname=postgres"

with psycopg.connect(ADDRESS) as three:  # calls: COMMIT
    three.execute("CREATE TEMP TABLE t (x int)")  # calls: BEGIN; CREATE
    three.cursor().executemany("INSERT INTO t VALUES (%s)", [[1], [2]])  # calls: INSERT batch
    three.execute(sql.SQL("SELECT x, {} FROM t").format(sql.Literal("secret")))  # calls: SELECT
    with three.pipeline():
        three.execute("DELETE FROM t WHERE x = 9")  # calls: DELETE batch
        three.execute("SELECT 1").fetchone()  # calls: SELECT
    three.commit()  # calls: COMMIT
    with three.transaction():  # calls: BEGIN; COMMIT
        with three.transaction(), three.cursor("named") as named:
            assert len(named.execute("SELECT x FROM t").fetchall()) == 2  # calls: SELECT
    three.execute("SELECT $a$secret$a$, E'\\'secret'")  # calls: BEGIN; SELECT
    assert list(three.cursor().stream("SELECT 1"))  # calls: SELECT

two = psycopg2.connect(ADDRESS)
with two:  # calls: COMMIT
    two.cursor().execute("CREATE TEMP TABLE t (x text)")  # calls: BEGIN; CREATE
    psycopg2.extras.execute_values(two.cursor(), "INSERT INTO t VALUES %s", [["secret"]])  # calls: INSERT
rows = two.cursor(cursor_factory=psycopg2.extras.RealDictCursor)
rows.execute("SELECT x FROM t WHERE x = %s", ["secret"])  # calls: BEGIN; SELECT
assert rows.fetchone()["x"]
two.rollback()  # calls: ROLLBACK
two.cursor_factory = psycopg2.extras.NamedTupleCursor
rows = two.cursor()
rows.execute("SELECT x FROM t")  # calls: BEGIN; SELECT
assert rows.fetchone().x
rows.callproc("lower", ["secret"])  # calls: CALL
rows = psycopg2.connect(ADDRESS, psycopg2.extras.DictConnection).cursor()
rows.execute("SELECT 1 AS x")  # calls: BEGIN; SELECT
assert rows.fetchone()["x"]


async def main():
    async with await psycopg.AsyncConnection.connect(ADDRESS, autocommit=True) as connection:
        await connection.execute("SELECT 1")  # calls: SELECT
    async with asyncpg.create_pool(host=HOST, user="test", database="postgres", min_size=1) as pool:
        assert await pool.fetchval("SELECT $1::text", "secret")  # calls: SELECT
    connection = await asyncpg.connect(host=HOST, user="test", database="postgres")
    async with connection.transaction():  # calls: BEGIN; COMMIT
        await connection.executemany("SELECT $1::int", [[1], [2]])  # calls: SELECT batch
        prepared = await connection.prepare("SELECT 1 / $1::int")
        with suppress(asyncpg.DataError):
            await prepared.fetch("text")  # calls: SELECT failed
        assert await prepared.fetchrow(1)  # calls: SELECT
        assert await (await connection.cursor("SELECT 1")).fetchrow()  # calls: SELECT
    await connection.close()


asyncio.run(main())
