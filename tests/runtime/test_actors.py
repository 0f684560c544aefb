"""Actors as they run: messages, mailboxes, watching, ends, restarts."""

from __future__ import annotations

import asyncio
import gc
import random
from dataclasses import dataclass

import pytest
from tests.support.actor_worlds import Echo, settle
from tests.support.properties import draw_seeds

from spanproof.errors import UsageError
from spanproof.execution.recorded import execution_of
from spanproof.runtime.actors import (
    Actor,
    ActorDeadError,
    ActorSystem,
    Child,
    Down,
    MailboxFullError,
    Overflow,
    Ref,
    Restart,
    Strategy,
    Supervisor,
    nursery,
)
from spanproof.runtime.memory import TracedCell
from spanproof.runtime.recorder import Recorder
from spanproof.table.identity import identify
from spanproof.topics.threads.race import judge as race


@dataclass(frozen=True)
class Add:
    number: int


@dataclass(frozen=True)
class Get:
    pass


class Counter(Actor[Add | Get]):
    def __init__(self) -> None:
        self.total = 0

    async def receive(self, message: Add | Get) -> int:
        if isinstance(message, Add):
            self.total += message.number
        return self.total


class Log(Actor[object]):
    """Keeps what it gets, its end included; `gate` holds it up."""

    def __init__(self, kept: list[object], gate: asyncio.Event | None = None) -> None:
        self.kept, self.gate = kept, gate

    async def receive(self, message: object) -> None:
        if self.gate is not None:
            await self.gate.wait()
        self.kept.append(message)

    async def stopped(self, reason: object) -> None:
        self.kept.append(("stopped", reason))


def run(program) -> None:
    async def main() -> None:
        async with ActorSystem() as system:
            await program(system)

    asyncio.run(main())


# -- messages


def test_state_is_touched_by_one_message_at_a_time():
    async def program(system):
        counter = system.spawn(Counter)
        counter.tell(Add(2))
        await counter.send(Add(3))
        assert await counter.ask(Get()) == 5

    run(program)


def test_become_changes_how_the_next_message_is_handled():
    class Door(Actor[str]):
        async def receive(self, message: str) -> str:
            if message == "lock":
                self.become(self.locked)
            return "open"

        async def locked(self, message: str) -> str:
            if message == "unlock":
                self.become(self.receive)
            return "locked"

    async def program(system):
        door = system.spawn(Door)
        answers = [await door.ask(m) for m in ("push", "lock", "push", "unlock", "push")]
        assert answers == ["open", "open", "locked", "locked", "open"]

    run(program)


@pytest.mark.parametrize("seed", draw_seeds(5))
def test_each_sender_s_messages_come_once_and_in_order(seed):
    chance = random.Random(seed)

    class Sender(Actor[Ref]):
        def __init__(self, number: int) -> None:
            self.number = number

        async def receive(self, to: Ref) -> None:
            for i in range(50):
                if chance.random() < 0.5:
                    await to.send((self.number, i))
                else:
                    await to.ask((self.number, i))
                if chance.random() < 0.3:
                    await asyncio.sleep(0)

    async def program(system):
        kept: list[tuple[int, int]] = []
        log = system.spawn(lambda: Log(kept), capacity=chance.choice([1, 3, None]))
        senders = [system.spawn(lambda n=n: Sender(n)) for n in range(5)]
        await asyncio.gather(*(sender.ask(log) for sender in senders))
        await log.stop(drain=True)
        for number in range(5):
            assert [i for n, i in kept[:-1] if n == number] == list(range(50))

    run(program)


def test_an_actor_with_much_to_do_lets_others_have_their_turn():
    async def program(system):
        kept: list[int] = []
        busy, quick = system.spawn(lambda: Log(kept)), system.spawn(Counter)
        for i in range(10_000):
            busy.tell(i)
        await quick.ask(Get())
        assert len(kept) < 1000

    run(program)


# -- asking


def test_a_failure_reaches_who_asked_and_ends_the_actor():
    async def program(system):
        echo = system.spawn(Echo)
        with pytest.raises(ActorDeadError, match="ValueError: no") as error:
            await echo.ask(ValueError("no"))
        assert isinstance(error.value.__cause__, ValueError)
        assert await echo.ended() == "ValueError: no"
        assert await echo.ended() == "noproc"
        with pytest.raises(ActorDeadError, match="noproc"):
            await echo.ask(1)

    run(program)


def test_an_answer_that_takes_too_long_is_given_up():
    async def program(system):
        gate = asyncio.Event()
        got: list[object] = []
        log = system.spawn(lambda: Log(got, gate), "log", capacity=1)
        log.tell(0)
        await settle()
        with pytest.raises(TimeoutError, match="log did not answer within"):
            await log.ask(1, timeout_s=0.001)
        with pytest.raises(TimeoutError):  # there is no room to put it in
            await log.ask(2, timeout_s=0.001)
        gate.set()
        await log.send(3)
        await log.stop(drain=True)
        assert got == [0, 1, 3, ("stopped", "normal")]

    run(program)


# -- mailboxes


@pytest.mark.parametrize(
    ("overflow", "kept"),
    [(Overflow.DROP_NEWEST, [0, 1, 2]), (Overflow.DROP_OLDEST, [0, 3, 4])],
)
def test_a_full_mailbox_loses_what_its_policy_says(overflow, kept):
    async def program(system):
        got, gate = [], asyncio.Event()
        log = system.spawn(lambda: Log(got, gate), capacity=2, overflow=overflow)
        log.tell(0)
        await settle()  # it is being handled
        for i in range(1, 5):
            log.tell(i)
        gate.set()
        await log.stop(drain=True)
        assert got == [*kept, ("stopped", "normal")]

    run(program)


def test_a_full_mailbox_may_refuse_its_senders():
    async def program(system):
        gate = asyncio.Event()
        log = system.spawn(lambda: Log([], gate), capacity=1, overflow=Overflow.FAIL)
        log.tell(0)
        with pytest.raises(MailboxFullError):
            log.tell(1)
        with pytest.raises(MailboxFullError):
            await log.ask(1)

    run(program)


def test_a_full_mailbox_holds_its_senders_up_and_a_cancelled_one_leaves_no_trace():
    async def program(system):
        got, gate = [], asyncio.Event()
        log = system.spawn(lambda: Log(got, gate), capacity=1)
        log.tell(0)
        await settle()
        log.tell(1)
        with pytest.raises(MailboxFullError):
            log.tell("no sender here can wait")
        waiting = [asyncio.create_task(log.send(i)) for i in (2, 3, 4)]
        await settle()
        assert not any(task.done() for task in waiting)
        waiting[1].cancel()
        gate.set()
        await asyncio.wait(waiting)
        await log.stop(drain=True)
        assert got == [0, 1, 2, 4, ("stopped", "normal")]

    run(program)


@pytest.mark.integration
def test_a_question_that_was_refused_is_forgotten(caplog):
    async def program(system):
        log = system.spawn(lambda: Log([], asyncio.Event()), capacity=1, overflow=Overflow.FAIL)
        log.tell(0)
        with pytest.raises(MailboxFullError):
            await log.ask(1, timeout_s=0.001)
        await asyncio.sleep(0.002)
        log.cell.kill()

    run(program)
    gc.collect()
    assert "never retrieved" not in caplog.text


def test_who_waits_for_room_with_a_dead_actor_waits_no_longer():
    async def program(system):
        gate = asyncio.Event()
        log = system.spawn(lambda: Log([], gate), capacity=1)
        log.tell(0)
        await settle()
        log.tell(1)
        sending, asking = asyncio.create_task(log.send(2)), asyncio.create_task(log.ask(3))
        await settle()
        log.cell.kill()
        await sending
        with pytest.raises(ActorDeadError, match="killed"):
            await asking

    run(program)


# -- lives


class Watcher(Actor[object]):
    def __init__(self, kept: list[object], *refs: Ref) -> None:
        self.kept, self.refs = kept, refs

    async def started(self) -> None:
        for ref in self.refs:
            self.watch(ref)
            if ref.cell is not None:
                self.watch(ref)  # once is enough

    async def receive(self, message: object) -> None:
        if isinstance(message, Ref):
            self.unwatch(message)
        else:
            self.kept.append(message)


def test_a_watcher_hears_of_each_end_once_and_after_the_last_message():
    async def program(system):
        kept: list[object] = []
        good, bad, gone, left = (
            system.spawn(Echo, name) for name in ("good", "bad", "gone", "left")
        )
        await gone.stop()
        watcher = system.spawn(lambda: Watcher(kept, good, bad, gone, left), capacity=1)
        await watcher.ask(left)
        await left.stop()
        await good.stop()
        bad.tell(ValueError("no"))
        await settle()
        assert kept == [
            Down("gone", "noproc"),
            Down("good", "normal"),
            Down("bad", "ValueError: no"),
        ]

    run(program)


def test_a_down_is_never_dropped():
    async def program(system):
        kept, gate = [], asyncio.Event()

        class Slow(Watcher):
            async def receive(self, message):
                await gate.wait()
                kept.append(message)

        echo = system.spawn(Echo, "echo")
        slow = system.spawn(lambda: Slow(kept, echo), capacity=1, overflow=Overflow.DROP_OLDEST)
        slow.tell(0)
        await settle()
        await echo.stop()
        slow.tell(1)
        gate.set()
        await settle()
        assert kept == [0, Down("echo", "normal")]

    run(program)


def test_a_timer_s_message_reaches_its_own_incarnation_only():
    class Sleeper(Actor[str]):
        async def started(self) -> None:
            self.after(0, "now")
            self.after(0, "never").cancel()

        async def receive(self, message: str) -> None:
            lives.append((self.ref.n_lives, message))
            if self.ref.n_lives == 1:
                self.after(0, "too late")
                raise ValueError

    lives: list[tuple[int, str]] = []

    async def program(system):
        await system.supervise("top", Supervisor(children=(Child(id="a", make=Sleeper),)))
        await settle()
        assert lives == [(1, "now"), (2, "now")]

    run(program)


def test_stopping_drains_only_if_asked_to():
    async def program(system):
        got: list[object] = []
        first, second = (system.spawn(lambda: Log(got), name) for name in ("first", "second"))
        await settle()
        for message in (1, 2):
            first.tell(message)
        assert await first.stop() == "normal"
        assert got == [("stopped", "normal")]
        for message in (1, 2):
            second.tell(message)
        stopping = asyncio.create_task(second.stop(drain=True))
        await asyncio.sleep(0)
        second.tell("too late")
        assert await stopping == "normal"
        assert got[1:] == [1, 2, ("stopped", "normal")]

    run(program)


def test_an_actor_that_does_not_end_is_killed_with_its_system(monkeypatch):
    monkeypatch.setattr(nursery, "PATIENCE_S", 0.001)

    async def program(system):
        log = system.spawn(lambda: Log([], asyncio.Event()))
        log.tell(1)
        await settle()

    run(program)


def test_what_an_actor_starts_ends_with_it_the_latest_first():
    got: list[str] = []

    class Leaf(Echo):
        async def stopped(self, _reason: object) -> None:
            got.append(self.ref.path)

    class Parent(Leaf):
        async def started(self) -> None:
            for name in "ab":
                self.spawn(Leaf, name)
            with pytest.raises(UsageError, match="an actor 'a' already"):
                self.spawn(Leaf, "a")

    async def program(system):
        parent = system.spawn(Parent, "p")
        await settle()
        assert system.tree() == "p: Parent\n├─ a: Leaf\n└─ b: Leaf"
        await parent.stop()
        assert got == ["p", "p/b", "p/a"]

    run(program)


def test_a_killed_actor_takes_its_own_with_it():
    async def program(system):
        gate, got = asyncio.Event(), []

        class Parent(Actor[str]):
            async def receive(self, _message: str) -> None:
                self.spawn(lambda: Log(got, gate), "child").tell(1)
                await gate.wait()

        parent = system.spawn(Parent, "p")
        parent.tell("go")
        await settle()
        child = parent.cell.spawned()[0]
        parent.cell.kill()
        assert await parent.ended() == "killed"
        assert child.ended.result() == "killed"
        assert got == []

    run(program)


# -- supervision


def shop(*children: Child, **policy) -> Supervisor:
    return Supervisor(children=children, **policy)


def test_a_restarted_actor_has_its_address_and_a_new_state():
    class Fragile(Counter):
        async def receive(self, message):
            if message == Add(0):
                raise ValueError
            return await super().receive(message)

    async def program(system):
        await system.supervise("shop", shop(Child(id="a", make=Fragile)))
        counter = system["shop/a"]
        await counter.ask(Add(5))
        with pytest.raises(ActorDeadError):
            await counter.ask(Add(0))
        await settle()
        assert await counter.ask(Get()) == 0
        assert counter.n_lives == 2
        with pytest.raises(KeyError):
            _ = system["shop/b"]

    run(program)


def test_escalation_restarts_the_whole_branch():
    async def program(system):
        pool = shop(Child(id="a", make=Echo), Child(id="b", make=Echo), intensity=0)
        await system.supervise(
            "top", shop(Child(id="pool", make=pool, shutdown_s=None), strategy=Strategy.ONE_FOR_ALL)
        )
        first, second = system["top/pool/a"], system["top/pool/b"]
        first.tell(ValueError())
        await settle()
        assert await second.ask("still there") == "still there"
        assert (first.n_lives, second.n_lives) == (2, 2)
        assert system.tree().splitlines() == [
            "top: one_for_all, at most 1 restart in 5 s",
            "└─ pool: one_for_one, at most 0 restarts in 5 s, started 2 times",
            "   ├─ a: Echo, started 2 times",
            "   └─ b: Echo, started 2 times",
        ]
        first.tell(ValueError())
        await settle()
        assert system.tree() == ""  # nobody is above the top

    run(program)


class Stubborn(Echo):
    async def stopped(self, _reason: object) -> None:
        await asyncio.Event().wait()


def test_a_child_that_does_not_stop_is_killed():
    async def program(system):
        branch = await system.supervise("top", shop(Child(id="a", make=Stubborn, shutdown_s=0.001)))
        cell = system["top/a"].cell
        branch.stop()
        await branch.ended
        assert cell.ended.result() == "killed"

    run(program)


def test_an_actor_killed_while_its_own_end_takes_them_with_it():
    class Parent(Echo):
        async def started(self) -> None:
            below.extend(self.spawn(Stubborn) for _ in range(3))

    below = []

    async def program(system):
        branch = await system.supervise("top", shop(Child(id="a", make=Parent, shutdown_s=0.001)))
        branch.stop()
        await branch.ended
        assert [ref.cell for ref in below] == [None] * 3

    run(program)


@pytest.mark.parametrize("supervised", [False, True])
def test_an_actor_may_exit_the_program(supervised):
    class Exits(Echo):
        async def receive(self, message: object) -> None:
            raise SystemExit(message)

    ended = []

    async def program():
        async with ActorSystem() as system:
            if supervised:
                await system.supervise("top", shop(Child(id="a", make=Exits)))
            actor = system["top/a"] if supervised else system.spawn(Exits)
            actor.tell(3)
            try:
                await asyncio.Event().wait()
            finally:
                ended.append(actor)

    with pytest.raises(SystemExit, match="3"):
        asyncio.run(program())
    assert [ref.cell for ref in ended] == [None]


def test_a_system_cancelled_while_it_ends_leaves_nobody():
    left = []

    async def program():
        async with ActorSystem() as system:
            await system.supervise("top", shop(Child(id="a", make=Stubborn, shutdown_s=None)))
            left.extend([system["top/a"], system.spawn(Stubborn)])
            await settle()

    async def main():
        task = asyncio.create_task(program())
        await settle()
        await settle()
        task.cancel()
        await asyncio.wait([task])
        await settle()
        assert [ref.cell for ref in left] == [None, None]

    asyncio.run(main())


@pytest.mark.parametrize("n_starts", [0, 1])
def test_a_child_that_never_starts_holds_up_no_system(n_starts):
    class Hanging(Echo):
        async def started(self) -> None:
            nonlocal n_starts
            n_starts -= 1
            if n_starts < 0:
                await asyncio.Event().wait()

    async def program(system):
        child = Child(id="a", make=Hanging, shutdown_s=0.001)
        starting = asyncio.create_task(system.supervise("top", shop(child)))
        await settle()
        system["top/a"].tell(ValueError())
        await settle()
        starting.cancel()

    run(program)


def test_a_start_that_fails_fails_the_tree_or_is_tried_again():
    fails = 1

    class Late(Echo):
        async def started(self) -> None:
            nonlocal fails
            fails -= 1
            if fails >= 0:
                raise OSError("not yet")

    async def program(system):
        nonlocal fails
        children = Child(id="a", make=Echo), Child(id="b", make=Late)
        with pytest.raises(ActorDeadError, match="b did not start: OSError: not yet"):
            await system.supervise("top", shop(*children))
        await system.supervise("top", shop(*children, intensity=3))
        with pytest.raises(UsageError, match="a supervisor 'top' already"):
            await system.supervise("top", shop())
        fails = 2
        system["top/b"].tell(ValueError())
        await settle()
        assert system["top/b"].n_lives == 4
        assert system["top/a"].n_lives == 1

    run(program)


def test_children_can_be_added_and_removed():
    async def program(system):
        pool = await system.supervise("pool", shop(strategy=Strategy.SIMPLE_ONE_FOR_ONE))
        for name in "abc":
            pool.add(Child(id=name, make=Echo, restart=Restart.TEMPORARY))
        await settle()
        assert await system["pool/b"].ask(1) == 1
        pool.remove("b")
        system["pool/c"].tell(ValueError())
        await settle()
        for name in "bc":
            with pytest.raises(KeyError):
                _ = system[f"pool/{name}"]
        assert await system["pool/a"].ask(1) == 1

    run(program)


# -- many


@pytest.mark.parametrize(
    ("n_actors", "n_hops"), [(300, 10), pytest.param(10_000, 100, marks=pytest.mark.extended)]
)
def test_a_crowd_loses_nothing(n_actors, n_hops):
    """Each actor starts a message that goes on to others chosen at random."""
    chance = random.Random(1)
    n_handled = 0

    class Gossip(Actor[int]):
        async def receive(self, n_left: int) -> None:
            nonlocal n_handled
            n_handled += 1
            if n_left:
                chance.choice(refs).tell(n_left - 1)
            if n_handled == n_actors * (n_hops + 1):
                done.set()

    refs: list[Ref[int]] = []
    done = asyncio.Event()

    async def program(system):
        crowd = tuple(Child(id=str(i), make=Gossip) for i in range(n_actors))
        await system.supervise("crowd", shop(*crowd, strategy=Strategy.SIMPLE_ONE_FOR_ONE))
        refs.extend(system[f"crowd/{i}"] for i in range(n_actors))
        for ref in refs:
            ref.tell(n_hops)
        await done.wait()
        await settle()
        assert n_handled == n_actors * (n_hops + 1)

    run(program)


# -- what messages order


def test_messages_and_answers_order_what_actors_share():
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    cell = TracedCell(0, tracer=tracer)

    class Writer(Actor[int]):
        async def receive(self, message: int) -> None:
            cell.value = message

    async def main() -> None:
        async with ActorSystem(tracer) as system:
            writer = system.spawn(Writer)
            cell.value = 1
            await writer.ask(2)
            assert cell.value == 2

    asyncio.run(main())
    assert race.judge_execution(execution_of(identify(recorder.table()))).counts == {}
