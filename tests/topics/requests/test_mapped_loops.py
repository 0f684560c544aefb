"""Loops in Java and Go: a fix clears its finding, and the advice fits what the spans show."""

from __future__ import annotations

import re

import pytest
from tests.support.spelled import (
    BOOT,
    CLIENT,
    HIBERNATE,
    INTERNAL,
    JDBC,
    OTELSQL,
    PGX,
    SPRING_DATA,
    Spelled,
)

PETS = "select p1_0.id,p1_0.name from pet p1_0 where p1_0.owner_id=?"
INSERT, NEXT_ID = "insert into pet (name,id) values (?,?)", "select next value for pet_seq"
LIBRARIES = re.compile(r"(?i)hibernate|BatchSize|JPA|findAll|Preload|GORM|pgx|Relation\b|foreach")


class Request(Spelled):
    """Its steps follow each other. A step is a statement, or a span's name with its steps."""

    def __init__(self, *steps):
        super().__init__("java")
        self.now = 0
        self.run(self.serve(end=90_000), steps)

    def run(self, parent, steps):
        for step in steps:
            self.now += 1
            if isinstance(step, str):
                self.query(JDBC, step, self.now, self.now + 0.5, parent)
                continue
            name, *inner = step
            scope = SPRING_DATA if "Repository" in name else HIBERNATE
            more = {"thread.name": "main"}
            span = self.add(scope, name, INTERNAL, self.now, self.now, parent, more)
            self.run(span, inner)
            self.now += 1
            span["endTimeUnixNano"] = str(int(self.spans[-1][1]["endTimeUnixNano"]) + 1000)


def owners(*more):
    return "OwnerRepository.findAll", ("SELECT Owner", "select o1_0.id from owner o1_0", *more)


def save(*inner):
    return "Session.persist Pet", *inner


@pytest.mark.parametrize(
    ("steps", "advice"),
    [
        ([owners(), *[PETS] * 10], "lazily, for each object of OwnerRepository.findAll: set spr"),
        ([owners(*[PETS] * 10)], "^OwnerRepository.findAll loads a relation eagerly.*@BatchSize"),
        ([("PetRepository.findById", ("Session.find Pet", PETS))] * 10, r"findAllById\(ids\)$"),
        ([("Session.find Pet", PETS)] * 10, "^load all objects before the loop, with one query"),
        ([("PetRepository.findByOwner", ("SELECT Pet", PETS))] * 10, "findByOwner.*findBy…In"),
        ([PETS] * 10, "^if Hibernate loads a relation here, set hibernate.default"),
        ([owners(), *["select name from pet where id = ?"] * 10], "^load all rows with one JOIN"),
        ([save(INSERT)] * 10, "^an IDENTITY id"),
        ([save(NEXT_ID)] * 10, "allocationSize = 50"),
        ([("PetRepository.save", save(), ("Transaction.commit", INSERT))] * 10, r"saveAll\(\)"),
        ([*[save()] * 19, ("Transaction.commit", *[INSERT] * 10)], "^set hibernate.jdbc.batch"),
        ([INSERT] * 10, r"addBatch\(\)"),
    ],
)  # fmt: skip
def test_the_advice_follows_the_spans_around_the_queries(steps, advice):
    (found,) = Request(*steps).findings()
    assert re.search(advice, found.advice)
    assert not re.search("EntityGraph|JOIN FETCH", found.advice)


@pytest.mark.parametrize(
    ("steps", "n_loops"),
    [
        ([owners(), *[PETS.replace("=?", " in (?)")] * 10], 0),
        ([owners(), *[f"{PETS} and p1_0.id in (?)"] * 10], 0),  # of one tenant, say
        ([owners(), *[f"{PETS} and p1_0.kind in (?)"] * 10], 1),
        ([owners(), *["select name from pet where owner_id in (?)"] * 10], 1),
        ([*[save()] * 20, ("Transaction.commit", *[INSERT] * 10)], 0),
        ([save(NEXT_ID), save()] * 10, 0),
        ([save(), save(), ("Transaction.commit", INSERT)] * 10, 1),
    ],
)
def test_only_hibernates_batches_are_no_loops(steps, n_loops):
    assert len(Request(*steps).findings()) == n_loops


@pytest.mark.parametrize(("results", "n_loops"), [("1", 1), ("[1, 1, 1, 1, 1]", 0)])
def test_micrometer_lists_a_result_for_each_statement_of_a_batch(results, n_loops):
    world = Spelled("java")
    request, attributes = world.serve(), {"jdbc.query[0]": INSERT, "jdbc.row-affected": results}
    for nth in range(10):
        world.add(BOOT, "query", CLIENT, nth, nth + 1, request, attributes)
    assert len(world.findings()) == n_loops


@pytest.mark.parametrize(("thread", "n_loops"), [("main", 0), ("scheduling-1", 1)])
def test_data_that_the_main_thread_loads_is_no_request(thread, n_loops):
    world = Spelled("java")
    root = world.add(
        SPRING_DATA, "PetRepository.findAll", INTERNAL, 0, 20, None, {"thread.name": thread}
    )
    for nth in range(10):
        world.query(JDBC, PETS, nth, nth + 1, root)
    assert len(world.findings()) == n_loops


@pytest.mark.parametrize(
    ("scope", "named"),
    [
        ("gorm.io/plugin/opentelemetry", ["Preload"]),
        ("github.com/uptrace/bun", ["Relation"]),
        (PGX, []),
        (OTELSQL, []),
        ("example.com/unknown", []),
    ],
)
def test_advice_in_go_names_only_the_library_of_the_scope(scope, named):
    world = Spelled("go")
    request = world.serve()
    for nth in range(10):
        world.query(scope, "SELECT title FROM books WHERE author_id = $1", nth, nth + 1, request)
    assert LIBRARIES.findall(world.findings()[0].advice) == named


@pytest.mark.parametrize(("n", "n_loops"), [(10, 0), (11, 1)])
def test_http_calls_that_record_only_their_host_need_eleven(n, n_loops):
    world = Spelled("rust")
    request = world.serve(end=10 * n)
    attributes = {"http.request.method": "GET", "server.address": "prices"}
    for nth in range(n):
        world.add("shop", "GET", CLIENT, 10 * nth, 10 * nth + 9, request, attributes)
    assert len(world.findings()) == n_loops


def test_a_command_of_mongodb_is_shown_without_what_its_driver_adds():
    world = Spelled("java")
    request = world.serve()
    command = '{"find": "pets", "filter": {"owner": "?"}, "$db": "?", "lsid": {"id": "?"}}'
    for nth in range(10):
        world.query("io.opentelemetry.mongo-4.0", command, nth, nth + 1, request)
    (found,) = world.findings()
    assert found.evidence["call"] == '{"find": "pets", "filter": {"owner": ?}}'
    assert found.advice == "load all documents with one find and $in"
