"""Sends GraphQL operations to graphql-core. A finding must be at each `# fix: OPERATION`."""

import asyncio
import sqlite3

from flask import Flask, request
from graphql import GraphQLError, build_schema, graphql, graphql_sync

schema = build_schema("""
    type Book { title: String, later: String, both: String }
    type Query { books: [Book], one: Book, titles: [String], fail(how: String): String! }
    type Mutation { add: Int }
""")
app, database = Flask(__name__), sqlite3.connect(":memory:")


class NotFoundError(Exception):
    pass


def read_title(number):
    database.execute("SELECT title FROM book WHERE id = ?", [number])  # fix: Titles


class Book:
    def __init__(self, number):
        self.number = number

    def title(self, _info):
        read_title(self.number)  # resolver

    async def later(self, _info):
        await asyncio.sleep(0)
        database.execute("SELECT count(*) FROM book WHERE year = ?", [self.number])  # fix: Later

    def both(self, _info):
        for year in (1, 2):
            database.execute("SELECT id FROM book WHERE id = ? AND year = ?", [self.number, year])  # fix: Both


class Root:
    def books(self, _info):
        return [Book(number) for number in range(12)]

    def titles(self, _info):
        for number in range(12):
            database.execute("SELECT year FROM book WHERE id = ?", [number])  # fix: titles

    def add(self, _info):
        return 1

    def fail(self, _info, how):
        if how == "bug":
            return {}["missing"]
        if how == "driver":
            database.execute("SELECT nothing")
        raise {"refused": GraphQLError, "own": NotFoundError, "bare": Exception, "raised": RuntimeError}[how]("no")


@app.route("/graphql", methods=["POST"])
def serve():
    text, name = request.json["query"], request.json["name"]
    if "later" in text:
        return asyncio.run(graphql(schema, text, Root(), operation_name=name)).formatted
    return graphql_sync(schema, text, Root(), operation_name=name).formatted


database.execute("CREATE TABLE book (id, title, year)")
for query, chosen in [
    ("query Titles { books { title } }", None),
    ("query Later { books { later } }", None),
    ("query Other { one { title } } query Both { books { both } }", "Both"),
    ("{ titles }", None),
    ("mutation { add }", None),
    ("{ not valid", None),
    *((f'query {how} {{ fail(how: "{how}") }}', None) for how in ("bug", "driver", "raised", "refused", "own", "bare")),
]:
    assert app.test_client().post("/graphql", json={"query": query, "name": chosen}).status_code == 200
