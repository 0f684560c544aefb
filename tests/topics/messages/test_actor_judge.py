"""The judge of actors: for each finding a program that has it, recorded, and one without."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.sdk.resources import Resource
from tests.support.actor_worlds import Clock, Echo, settle, spans_of, table_of
from tests.support.channel_worlds import Own, Sdk
from tests.support.properties import examples

from spanproof import order
from spanproof.recording import Recording
from spanproof.runtime.actors import (
    Actor,
    ActorDeadError,
    ActorSystem,
    Child,
    Ref,
    Restart,
    Strategy,
    Supervisor,
)
from spanproof.runtime.actors import branch as branches
from spanproof.runtime.actors.supervision import Supervision
from spanproof.runtime.recorder import Recorder
from spanproof.topics.messages.actor.judge import judge
from spanproof.topics.registry import CODES
from spanproof.vocabulary import concurrency as names


def judged(program):
    table = table_of(spans_of(program))
    return judge(Recording(order.build(table))), table


def shop(*names: str, **policy) -> Supervisor:
    return Supervisor(children=tuple(Child(id=name, make=Echo) for name in names), **policy)


async def fail(system: ActorSystem, path: str) -> None:
    """Let that actor raise, and its supervisor deal with it."""
    system[path].tell(ValueError("no"))
    await settle()


def one(judgement, code: str):
    """The only finding, of that code."""
    assert judgement.counts == {code: 1}, [f.message for f in judgement.findings]
    (finding,) = judgement.findings
    assert (finding.code, finding.severity) == (code, CODES[code].severity)
    return finding


# -- a program with nothing wrong


async def everything(system: ActorSystem, clock: Clock) -> None:
    """Every strategy and restart type, failures and planned ends within the limits."""
    for strategy in Strategy:
        children = [
            Child(id=f"{restart.value}-{number}", make=Echo, restart=restart)
            for restart in reversed(Restart)  # temporary ones first: they end with their siblings
            for number in range(2)
        ]
        supervisor = Supervisor(children=tuple(children), strategy=strategy, intensity=3)
        await system.supervise(strategy.value, supervisor)
        for child in children[:4]:
            await system[f"{strategy.value}/{child.id}"].ask(1)
            await fail(system, f"{strategy.value}/{child.id}")
        await system[f"{strategy.value}/{children[-1].id}"].stop()
        clock.pass_ms(60_000)


@pytest.mark.integration
def test_a_sound_program_is_clean():
    judgement, _table = judged(everything)
    assert judgement.counts == {}, [f.message for f in judgement.findings]
    assert judgement.covered["decisions"] > 20
    assert judgement.lacking == ""


def test_without_actors_there_is_nothing_to_say():
    judgement = judge(Recording(order.build(table_of([]))))
    assert (judgement.counts, judgement.lacking) == ({}, "there are no actor spans")


# -- supervision


def broken(**methods):
    """A supervision with a mistake in it."""
    return type("Broken", (Supervision,), methods)


def unordered(self, victim):
    return sorted(Supervision._group(self, victim), key=lambda record: -ord(record.spec.id[0]))


def too_few(self, victim):
    return Supervision._group(self, victim)[:2]


def too_many(self, _victim):
    return list(self._records.values())


def miscount(self):
    return Supervision._n_restarts(self) - 1


def limit(by):
    """Another limit than the one it is to keep."""

    def init(self, policy, children):
        Supervision.__init__(self, replace(policy, intensity=policy.intensity + by), children)

    return init


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mistake", "strategy", "n_ends", "told"),
    [
        ({"_group": unordered}, "one_for_all", 1, "in the wrong order"),
        ({"_group": too_few}, "one_for_all", 1, "(one_for_all): the wrong children were stopped"),
        (
            {"_group": too_many},
            "rest_for_one",
            1,
            "(rest_for_one): the wrong children were stopped",
        ),
        ({"_group": too_many}, "one_for_one", 1, "(one_for_one): the wrong children were stopped"),
        ({"_n_restarts": miscount}, "one_for_one", 3, "restart 3 within 5 s, where 2 are allowed"),
        ({"__init__": limit(1)}, "one_for_one", 3, "restart 3 within 5 s, where 2 are allowed"),
        ({"__init__": limit(-1)}, "one_for_one", 2, "gave up at restart 2 of 2 allowed"),
    ],
)
def test_a_supervisor_that_breaks_its_rules_is_found(monkeypatch, mistake, strategy, n_ends, told):
    async def program(system, _clock):
        await system.supervise(
            "shop", shop("a", "b", "c", strategy=Strategy(strategy), intensity=2)
        )
        for _end in range(n_ends):
            await fail(system, "shop/b")

    clean, _table = judged(program)
    assert "actor.supervision" not in clean.counts
    monkeypatch.setattr(branches, "Supervision", broken(**mistake))
    judgement, table = judged(program)
    found = [f for f in judgement.findings if f.code == "actor.supervision"]
    assert told in " ".join(finding.message for finding in found)
    assert found[0].evidence["supervisor"] == "shop"
    assert table.spans.column("name")[found[0].rows[0]].as_py() == "actor_supervision"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("restart", "told"),
    [
        ("permanent", "a should restart, but did not"),
        ("temporary", "a needs no restart, but its supervisor tried one"),
    ],
)
def test_a_missed_and_a_needless_restart_are_found(monkeypatch, restart, told):
    other = {"permanent": Restart.TEMPORARY, "temporary": Restart.PERMANENT}[restart]

    class Mistaken(Supervision):
        def __init__(self, policy, children):
            super().__init__(policy, [Child(id=c.id, make=Echo, restart=other) for c in children])

    async def program(system, _clock):
        child = Child(id="a", make=Echo, restart=Restart(restart))
        await system.supervise("shop", Supervisor(children=(child,)))
        await fail(system, "shop/a")

    assert judged(program)[0].counts == {}
    monkeypatch.setattr(branches, "Supervision", Mistaken)
    assert told in one(judged(program)[0], "actor.supervision").message


def test_children_that_end_by_themselves_meanwhile_are_no_mistake():
    gate = asyncio.Event()

    class Slow(Echo):
        async def stopped(self, _reason: object) -> None:
            await gate.wait()

    async def program(system, _clock):
        children = tuple(
            Child(id=name, make=make) for name, make in zip("abc", (Echo, Echo, Slow), strict=True)
        )
        await system.supervise("shop", Supervisor(children=children, strategy=Strategy.ONE_FOR_ALL))
        system["shop/a"].tell(ValueError())
        await settle()  # c takes its time to stop
        system["shop/b"].tell(ValueError())
        await settle()
        gate.set()
        await settle()
        assert await system["shop/b"].ask(1) == 1

    assert judged(program)[0].counts == {}


def test_a_child_whose_end_waits_for_its_turn_need_not_be_stopped():
    async def program(system, _clock):
        class Late(Echo):
            async def started(self):
                await system["shop/a"].stop()
                raise ValueError

        children = (*shop("a", "between").children, Child(id="b", make=Late))
        with pytest.raises(ActorDeadError):
            await system.supervise("shop", Supervisor(children=children))

    assert judged(program)[0].counts == {}


def test_a_restart_counts_from_its_decision_not_from_the_end_that_waited_for_it(monkeypatch):
    gate = asyncio.Event()

    class Slow(Echo):
        async def stopped(self, _reason: object) -> None:
            await gate.wait()

    async def program(system, clock):
        monkeypatch.setattr(branches.Branch, "_now_ns", lambda _self: clock.now_ns)
        children = tuple(
            Child(id=name, make=make, shutdown_s=None)
            for name, make in zip("abc", (Echo, Echo, Slow), strict=True)
        )
        shop = Supervisor(
            children=children, strategy=Strategy.REST_FOR_ONE, intensity=1, period_s=1
        )
        await system.supervise("shop", shop)
        await fail(system, "shop/b")  # c takes its time to stop
        await fail(system, "shop/a")  # and so this has to wait
        clock.pass_ms(3000)
        gate.set()
        await settle()
        assert system["shop/a"].n_lives == 2

    assert judged(program)[0].counts == {}


@pytest.mark.integration
@pytest.mark.parametrize("strategy", ["one_for_one", "one_for_all", "rest_for_one"])
def test_a_restart_cut_short_by_the_end_of_all_is_no_mistake(strategy):
    n_starts = 3

    class Hanging(Echo):
        async def started(self) -> None:
            nonlocal n_starts
            n_starts -= 1
            if n_starts < 0:
                await asyncio.Event().wait()

    async def program(system, _clock):
        children = tuple(Child(id=name, make=Hanging, shutdown_s=0.001) for name in "abc")
        await system.supervise("shop", Supervisor(children=children, strategy=Strategy(strategy)))
        await fail(system, "shop/b")

    assert judged(program)[0].counts == {}


@pytest.mark.integration
@pytest.mark.parametrize("strategy", ["one_for_one", "one_for_all", "rest_for_one"])
def test_starts_that_fail_are_no_mistake(strategy):
    n_failures = 0

    class Late(Echo):
        async def started(self) -> None:
            nonlocal n_failures
            n_failures -= 1
            if n_failures >= 0:
                raise OSError("not yet")

    async def program(system, _clock):
        nonlocal n_failures
        children = tuple(
            Child(id=name, make=make) for name, make in zip("abc", (Echo, Late, Echo), strict=True)
        )
        shop = Supervisor(children=children, strategy=Strategy(strategy), intensity=4)
        n_failures = 1
        with pytest.raises(ActorDeadError):
            await system.supervise("shop", shop)
        await system.supervise("shop", shop)
        n_failures = 2
        await fail(system, "shop/b")
        assert await system["shop/b"].ask(1) == 1

    judgement, _table = judged(program)
    assert judgement.counts == {}, [f.message for f in judgement.findings]
    assert judgement.covered["decisions"] == 5


def crash(system: ActorSystem, clock: Clock, every_ms: float, times: int):
    async def crashing():
        for _time in range(times):
            await fail(system, "shop/a")
            clock.pass_ms(every_ms)

    return crashing()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("intensity", "every_ms", "times", "why"),
    [
        (3, 10, 4, "over its limit, so it gave up"),
        (50, 10, 12, "12 of them in one period of 5 s"),
        (1, 4000, 6, ""),
    ],
)
def test_a_storm_of_restarts_is_told_from_a_bad_day(monkeypatch, intensity, every_ms, times, why):
    if not why:  # the runtime's own clock does not pass: only the trace says how far apart
        monkeypatch.setattr(Supervision, "_n_restarts", lambda _self: 1)

    async def program(system, clock):
        await system.supervise("top", Supervisor(children=(Child(id="x", make=Echo),)))
        await system.supervise("shop", shop("a", "b", intensity=intensity))
        await crash(system, clock, every_ms, times)

    judgement, _table = judged(program)
    found = [f for f in judgement.findings if f.code == "actor.restart_storm"]
    assert [f.evidence["children"] for f in found] == [{"a": times}]
    assert why in found[0].message


def test_a_few_restarts_are_no_storm():
    async def program(system, clock):
        await system.supervise("shop", shop("a", "b", intensity=5))
        await crash(system, clock, 10, 4)

    assert judged(program)[0].counts == {}


def test_giving_up_for_good_is_found_at_the_top():
    def program(intensity):
        async def run(system, _clock):
            pool = Child(id="pool", make=shop("a", intensity=0), shutdown_s=None)
            await system.supervise("shop", Supervisor(children=(pool,), intensity=intensity))
            await fail(system, "shop/pool/a")

        return run

    assert judged(program(1))[0].counts == {}  # the one above took over
    finding = one(judged(program(0))[0], "actor.never_recovers")
    assert finding.evidence["supervisor"] == "shop"
    assert "shop gave up when pool ended" in finding.message


def test_a_failed_start_is_tried_again_whatever_its_reason():
    """A supervisor whose child did not start ended "shutdown", as planned, for the one above."""
    n_starts = 1

    class Late(Echo):
        async def started(self) -> None:
            nonlocal n_starts
            n_starts -= 1
            if n_starts == -1:
                raise OSError("not yet")

    async def program(system, _clock):
        pool = Supervisor(children=(Child(id="a", make=Late),))
        child = Child(id="pool", make=pool, restart=Restart.TRANSIENT, shutdown_s=None)
        both = Supervisor(
            children=(child, Child(id="b", make=Echo)), strategy=Strategy.ONE_FOR_ALL, intensity=3
        )
        await system.supervise("shop", both)
        await fail(system, "shop/b")
        assert await system["shop/pool/a"].ask(1) == 1

    judgement, _table = judged(program)
    assert judgement.counts == {}, [f.message for f in judgement.findings]


@pytest.mark.parametrize("later", [0, 1])
def test_the_last_to_give_up_counts_whichever_process_it_was(later):
    async def program(system, clock):
        clock.pass_ms(1000 * (process == later))
        await system.supervise("shop", shop("a", intensity=0))
        await fail(system, "shop/a")

    spans = []
    for process in range(2):
        resource = Resource({"service.name": "shop", "service.instance.id": str(process)})
        for span in spans_of(program):
            span._resource = resource
            spans.append(span)
    one(judge(Recording(order.build(table_of(spans)))), "actor.never_recovers")


# -- asking


class Asker(Actor[object]):
    """Asks the next one, if there is any, before it answers."""

    next: Ref[object] | None = None

    def __init__(self, patience_s: float | None = 0.01) -> None:
        self.patience_s = patience_s

    async def receive(self, message: object) -> object:
        if self.next is None or not message:
            return message
        return await self.next.ask(message, timeout_s=self.patience_s)


@pytest.mark.integration
@pytest.mark.parametrize("n_actors", [1, 2, 3])
@pytest.mark.parametrize("closed", [True, False])
def test_actors_that_ask_in_a_circle_are_found(n_actors, closed):
    async def program(system, _clock):
        askers = [Asker(0.01 if closed else 60) for _ in range(n_actors)]
        refs = [system.spawn(lambda a=a: a, f"a{i}") for i, a in enumerate(askers)]
        for asker, ref in zip(askers, [*refs[1:], refs[0] if closed else None], strict=True):
            asker.next = ref
        if closed:
            with pytest.raises((TimeoutError, ActorDeadError)):
                await refs[0].ask("?")
        else:
            assert await refs[0].ask("?") == "?"
        await settle()

    judgement, _table = judged(program)
    if not closed:
        assert judgement.counts == {}
        return
    assert judgement.counts["actor.ask_cycle"] == 1
    (finding,) = (f for f in judgement.findings if f.code == "actor.ask_cycle")
    assert {wait["actor"] for wait in finding.evidence["waits"]} == {
        f"a{i}" for i in range(n_actors)
    }


@pytest.mark.parametrize("way", [Sdk, Own])
def test_a_circle_is_found_while_it_hangs(way):
    async def program():
        recording = way()
        async with ActorSystem(recording.tracer) as system:
            askers = [Asker(patience_s=None) for _ in range(2)]
            refs = [system.spawn(lambda a=a: a, f"a{i}") for i, a in enumerate(askers)]
            askers[0].next, askers[1].next = refs[1], refs[0]
            refs[0].tell("?")
            await settle()
            table = recording.table()
            for ref in refs:
                ref.cell.kill()
        return table

    finding = one(judge(Recording(order.build(asyncio.run(program())))), "actor.ask_cycle")
    assert finding.message == (
        "a0 → a1 → a0: each waits for a reply from the next, to the end of the recording"
    )


def test_a_slow_answer_is_no_circle():
    async def program(system, _clock):
        gate = asyncio.Event()

        class Slow(Actor[object]):
            async def receive(self, message: object) -> object:
                await gate.wait()
                return message

        asker = Asker()
        asker.next = system.spawn(Slow)
        with pytest.raises(ActorDeadError):
            await system.spawn(lambda: asker).ask("?")
        gate.set()

    assert judged(program)[0].counts == {}


def test_a_question_that_was_answered_is_no_part_of_a_circle():
    async def program(system, _clock):
        gate = asyncio.Event()

        class Slow(Echo):
            async def receive(self, message: object) -> object:
                await gate.wait()
                return message

        class Other(Actor[object]):
            async def receive(self, message: object) -> object:
                if message == "now ask":
                    with pytest.raises(TimeoutError):
                        await both.ask("busy", timeout_s=0.001)
                return message

        class Both(Actor[object]):
            async def receive(self, _message: object) -> None:
                await asyncio.gather(slow.ask(1, timeout_s=60), other.ask(2))

        slow, other, both = system.spawn(Slow), system.spawn(Other), system.spawn(Both)
        both.tell("go")
        await settle()
        await other.ask("now ask")
        gate.set()
        await settle()

    assert judged(program)[0].counts == {}


# -- mailboxes


def test_a_message_to_nobody_is_a_dead_letter():
    def program(stops_first):
        async def run(system, _clock):
            echo = system.spawn(Echo, "echo")
            if stops_first:
                await echo.stop()
            for _time in range(3):
                echo.tell("hello")
            await settle()

        return run

    assert judged(program(stops_first=False))[0].counts == {}
    judgement, table = judged(program(stops_first=True))
    finding = one(judgement, "actor.dead_letter")
    assert finding.message == "3 messages (str) for echo reached no running actor"
    assert judgement.figures == {"actor.dead_letters": 3}
    assert table.numbers("spans", "status_code")[list(finding.rows)].tolist() == [2, 2, 2]


@pytest.mark.integration
@pytest.mark.parametrize(("n_come", "grows"), [(2, True), (1, False), (0, False)])
def test_a_mailbox_that_fills_faster_than_it_is_emptied_is_found(n_come, grows):
    async def program(system, clock):
        class Worker(Actor[None]):
            n_handled = 0

            async def receive(self, message: None) -> None:
                clock.pass_ms(1)
                self.n_handled += 1
                for _request in range(n_come):  # others keep sending meanwhile
                    self.ref.tell(message)
                if self.n_handled == 400:
                    self.stop()

        worker = system.spawn(Worker, "worker")
        for _request in range(150):
            worker.tell(None)
        await settle()

    judgement, _table = judged(program)
    assert ("actor.mailbox_growth" in judgement.counts) is grows
    if grows:
        finding = judgement.findings[0]
        assert 900 < finding.evidence["growth"]["least_per_s"] <= 1000
        assert finding.evidence["last_depth"] > 500


@pytest.mark.parametrize(("busy_ms", "starves"), [(150, True), (15, False)])
def test_an_actor_that_is_not_run_is_found_and_who_ran_instead(busy_ms, starves):
    async def program(system, clock):
        class Hog(Actor[int]):
            async def receive(self, _message: int) -> None:
                clock.pass_ms(busy_ms)  # computes, and gives nobody else a turn

        hog, quick = system.spawn(Hog, "hog"), system.spawn(Echo, "quick")
        await quick.ask(0)
        hog.tell(1)
        quick.tell(1)
        await settle()

    judgement, _table = judged(program)
    if not starves:
        assert judgement.counts == {}
        return
    finding = one(judgement, "actor.starvation")
    assert finding.message == (
        "quick had messages but could not run for up to 150.003 ms, while hog ran, 1 time"
    )
    assert (finding.evidence["actor"], finding.evidence["waited"]) == ("hog", ["quick"])


def test_an_actor_that_is_still_starting_does_not_starve():
    async def program(system, clock):
        gate = asyncio.Event()

        class Late(Echo):
            async def started(self) -> None:
                if self.ref.n_lives == 2:
                    await gate.wait()

        class Hog(Actor[int]):
            async def receive(self, _message: int) -> None:
                clock.pass_ms(150)

        await system.supervise("shop", Supervisor(children=(Child(id="a", make=Late),)))
        await fail(system, "shop/a")
        system["shop/a"].tell(1)
        system.spawn(Hog).tell(1)
        await settle()
        gate.set()
        await settle()

    assert judged(program)[0].counts == {}


# -- laws


def test_a_limit_bounds_the_findings_and_never_the_counts():
    async def program(system, _clock):
        for name in "abc":
            echo = system.spawn(Echo, name)
            await echo.stop()
            echo.tell(1)

    table = table_of(spans_of(program))
    judgement = judge(Recording(order.build(table)), limit=1)
    assert judgement.counts == {"actor.dead_letter": 3}
    assert len(judgement.findings) == 1


KEYS = [v for k, v in vars(names).items() if k.startswith(("ACTOR_", "SUPERVISOR_", "TASK_"))]
KEYS += [names.PROC, names.SEQ, names.STRATEGY, names.RESULT, names.MESSAGE_TYPE]
SPANS = ["actor_handle", "actor_ask", "actor_supervision", "task_run", "other"]
WORDS = ["a", "a/b", "", "shop", "one_for_all", "rest_for_one", "permanent", "transient", "restart"]
WORDS += ["escalate", "stop", "dead_letter", "not_started", "7", "-1", "9" * 30]
VALUES = st.one_of(
    st.sampled_from(WORDS),
    st.integers(-(2**63), 2**63 - 1),
    st.integers(-1, 3),
    st.booleans(),
    st.floats(),
    st.binary(max_size=3),
    st.lists(st.sampled_from(["permanent running a", "permanent undefined b", "x", ""])),
)
ATTRIBUTES = st.dictionaries(st.sampled_from(KEYS), VALUES, max_size=12)
EVENTS = st.sampled_from(
    [names.ACTOR_FAILED, names.RESTARTING_ACTOR, names.STOPPING_ACTOR, names.ACTOR_COMPLETED]
)
TIMES = st.sampled_from([0, 1, 10**18, 10**18 + 10**9, 2**63 - 1, 2**64 - 1])


@pytest.mark.integration
@examples(50)
@given(
    st.lists(
        st.tuples(
            st.sampled_from(SPANS),
            ATTRIBUTES,
            st.lists(st.tuples(EVENTS, ATTRIBUTES), max_size=4),
            TIMES,
            TIMES,
        ),
        max_size=8,
    )
)
def test_whatever_stands_in_a_trace_there_is_an_answer(spans):
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    for name, attributes, events, start, end in spans:
        span = tracer.start_span(name, attributes=attributes, start_time=start)
        for event, told in events:
            span.add_event(event, told, 1)
        span.end(end)
    judgement = judge(Recording(order.build(recorder.table())))
    assert sum(judgement.counts.values()) == len(judgement.findings)
    json.dumps([finding.evidence for finding in judgement.findings])


@pytest.mark.integration
def test_the_order_of_the_spans_does_not_matter():
    async def program(system, clock):
        await system.supervise("shop", shop("a", "b", "c", intensity=50))
        await crash(system, clock, 10, 12)

    spans = spans_of(program)
    there, back = (judge(Recording(order.build(table_of(s)))) for s in (spans, spans[::-1]))
    assert there.counts == back.counts
    assert [f.message for f in there.findings] == [f.message for f in back.findings]
