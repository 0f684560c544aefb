"""The page of semantic conventions says what is written, all of it."""

from __future__ import annotations

import asyncio
import threading

import pytest

from spanproof.runtime import locks
from spanproof.runtime.actors import Actor, ActorSystem
from spanproof.runtime.channels import Channel, select
from spanproof.runtime.memory import TracedCell
from spanproof.runtime.recorder import Recorder
from spanproof.table import Table
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary import standstill
from spanproof.vocabulary.conventions import COMMON, EVENTS, REQUIRED, SPANS, WITHIN
from spanproof.vocabulary.meanings import ATTRIBUTES

FREE = {"thread.name", "exception.type", "exception.message", "exception.stacktrace"}
"""What other conventions have."""


def keys(table: Table, batch: str) -> dict[str, set[str]]:
    """The attributes that spans, or events, of each name have."""
    codes, texts = table.codes(batch, "name")
    found: dict[str, set[str]] = {texts[code].as_py(): set() for code in codes.tolist()}
    attributes = getattr(table, f"{batch[:-1]}_attributes")
    for owner, key in zip(
        attributes.column("parent_id").to_pylist(),
        attributes.column("key").to_pylist(),
        strict=True,
    ):
        found[texts[codes[owner]].as_py()].add(key)
    return found


class Echo(Actor[int]):
    async def receive(self, message: int) -> int:
        return message


@pytest.fixture(scope="module")
def recorded() -> Table:
    """A little of everything."""
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    cell, semaphore = TracedCell(0, tracer=tracer), locks.Semaphore(tracer=tracer)
    shared, condition = locks.ReadWriteLock(tracer=tracer), locks.Condition(tracer=tracer)

    def work() -> None:
        with shared.read, semaphore, condition:
            cell.value += 1
            condition.notify()
            condition.wait(0)

    thread = locks.Thread(target=work, tracer=tracer)
    thread.start()
    thread.join()

    async def talk() -> None:
        one, other = Channel(1, tracer=tracer), Channel(1, tracer=tracer)
        await one.send(other)
        await select(one.receiving(), other.receiving())
        one.close()
        async with ActorSystem(tracer) as system:
            await system.spawn(Echo, "echo").ask(1)

    asyncio.run(talk())
    assert threading.active_count() >= 1
    return recorder.table(open=True)


def test_what_is_written_stands_in_the_conventions(recorded: Table) -> None:
    spans, events = keys(recorded, "spans"), keys(recorded, "events")
    assert len(spans) > 8
    for name, told in spans.items():
        record = SPANS.get(name) or EVENTS[name]
        assert told - FREE <= {*record.attributes, *COMMON}, name
        assert {k for k, level in record.attributes.items() if level == REQUIRED} <= told, name
    for name, told in events.items():
        own = EVENTS[name].attributes if name in EVENTS else WITHIN[name][1]
        assert told - FREE <= {*own, *COMMON}, name


def test_every_name_of_an_attribute_has_a_meaning() -> None:
    known = {*SPANS, *EVENTS, *WITHIN, *standstill.SPANS}
    spelt = {
        value
        for name, value in vars(names).items()
        if name.isupper() and isinstance(value, str) and value.startswith(names.PREFIX)
    }
    start_records = {value for value in spelt if value.startswith("spanproof.span.")}
    assert spelt - known - start_records - {names.PREFIX} <= set(ATTRIBUTES)
