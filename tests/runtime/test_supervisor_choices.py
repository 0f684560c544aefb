"""What a supervisor is told beyond OTP's scenarios: time to stop, and a choice for each error."""

from __future__ import annotations

import asyncio
import random
from collections import Counter

import pytest
from tests.support.actor_worlds import Echo, settle, spans_of, table_of

from spanproof import order
from spanproof.errors import UsageError
from spanproof.recording import Recording
from spanproof.runtime.actors import Child, Restart, Strategy, Supervisor, Verb
from spanproof.runtime.actors.branch import Branch
from spanproof.topics.messages.actor.judge import judge

RULES = {OSError: Verb.RESTART, LookupError: Verb.STOP, Exception: Verb.ESCALATE}


def by_function(error):
    return next(verb for kind, verb in RULES.items() if isinstance(error, kind))


def judged(program):
    return judge(Recording(order.build(table_of(spans_of(program)))))


def shop(make=Echo, **policy) -> Supervisor:
    children = tuple(Child(id=name, make=make) for name in "abc")
    return Supervisor(children=children, **{"intensity": 9, "on_error": RULES} | policy)


def lives(branch: Branch) -> dict[str, int]:
    return {name: node.incarnation for name, node in branch.nodes.items()}


def test_only_a_supervisor_has_no_limit_to_stop_in_unless_it_is_given_one():
    assert Child(id="a", make=Echo).shutdown_s == 5
    assert Child(id="a", make=shop()).shutdown_s is None
    assert Child(id="a", make=shop(), shutdown_s=5.0).shutdown_s == 5


def test_a_nested_supervisor_waits_as_long_as_its_child_may_take(monkeypatch):
    saved = []

    class Slow(Echo):
        async def stopped(self, reason):
            loop = asyncio.get_running_loop()
            monkeypatch.setattr(loop, "time", lambda now=loop.time: now() + 10)
            await settle()
            saved.append(reason)

    async def program(system, _clock):
        below = Supervisor(children=(Child(id="store", make=Slow, shutdown_s=20),))
        await system.supervise("top", Supervisor(children=(Child(id="below", make=below),)))

    assert judged(program).counts == {}
    assert saved == ["shutdown"]


@pytest.mark.integration
@pytest.mark.parametrize("on_error", [RULES, by_function])
@pytest.mark.parametrize(
    ("error", "left", "counts"),
    [
        (ConnectionError(), {"a": 1, "b": 2, "c": 1}, {}),
        (KeyError(), {"a": 1, "c": 1}, {}),
        (ValueError(), {}, {"actor.never_recovers": 1}),
    ],
)
def test_the_nearest_class_of_the_error_decides(on_error, error, left, counts):
    async def program(system, _clock):
        branch = await system.supervise("shop", shop(on_error=on_error))
        system["shop/b"].tell(error)
        await settle()
        assert lives(branch) == left

    assert judged(program).counts == counts


@pytest.mark.integration
@pytest.mark.parametrize(
    ("on_error", "left"),
    [({KeyError: "stop"}, 3), (lambda _: None, 3), (lambda _: 1 / 0, 0), (lambda _: "ignore", 0)],
)
def test_without_an_answer_it_restarts_and_with_a_broken_one_it_escalates(on_error, left):
    async def program(system, _clock):
        branch = await system.supervise("shop", shop(on_error=on_error))
        system["shop/b"].tell(ValueError())
        await settle()
        assert len(branch.nodes) == left

    assert "actor.supervision" not in judged(program).counts


@pytest.mark.parametrize(("error", "left"), [(ValueError(), {"shop": 2}), (TypeError(), {})])
def test_the_supervisor_above_chooses_by_the_error_that_escalated(error, left):
    async def program(system, _clock):
        below = Child(id="shop", make=shop(), restart=Restart.TRANSIENT)
        top = Supervisor(children=(below,), on_error={TypeError: Verb.STOP})
        branch = await system.supervise("top", top)
        system["top/shop/a"].tell(error)
        await settle()
        assert lives(branch) == left

    assert judged(program).counts == {}


def test_siblings_start_without_the_child_that_is_stopped_for_its_start():
    class Picky(Echo):
        async def started(self):
            if (self.ref.name, self.ref.n_lives) == ("b", 2):
                raise KeyError

    async def program(system, _clock):
        branch = await system.supervise("shop", shop(Picky, strategy=Strategy.ONE_FOR_ALL))
        system["shop/a"].tell(OSError())
        await settle()
        assert lives(branch) == {"a": 2, "c": 2}

    assert judged(program).counts == {}


@pytest.mark.integration
@pytest.mark.parametrize("did", Verb)
@pytest.mark.parametrize(("kind", "must"), RULES.items())
def test_a_decision_against_the_rule_for_its_error_is_found(monkeypatch, kind, must, did):
    choose = Branch._choose
    monkeypatch.setattr(Branch, "_choose", lambda *arguments: choose(*arguments) and did)

    async def program(system, _clock):
        await system.supervise("shop", shop())
        system["shop/b"].tell(type("Special", (kind,), {})())
        await settle()

    found = [f.evidence for f in judged(program).findings if f.code == "actor.supervision"]
    assert [(e["expected"], e["recorded"]) for e in found] == [(must, did)] * (must is not did)


@pytest.mark.integration
@pytest.mark.parametrize("n_seeds", [25, pytest.param(2000, marks=pytest.mark.extended)])
def test_whatever_fails_when_the_judge_agrees_with_the_supervisor(n_seeds):
    errors = [OSError, OSError, OSError, KeyError, ValueError]
    decisions = Counter()
    for chance in map(random.Random, range(n_seeds)):

        class Moody(Echo):
            async def started(self, chance=chance):
                if self.ref.n_lives > 1 and chance.random() < 0.3:
                    raise chance.choice(errors)

        async def program(system, _clock, chance=chance, make=Moody):
            children = [Child(id=n, make=make, restart=chance.choice([*Restart])) for n in "abcd"]
            strategy = chance.choice([*Strategy])
            below = Supervisor(
                children=(*children,), strategy=strategy, intensity=4, on_error=RULES
            )
            top = Supervisor(children=(Child(id="shop", make=below),), intensity=3)
            await system.supervise("top", top)
            refs = [system[f"top/shop/{name}"] for name in "abcd"]
            for _round in range(4):
                for ref in chance.sample(refs, chance.randint(1, 2)):
                    ref.tell(chance.choice(errors)())
                await settle()

        spans = spans_of(program)
        decisions.update(span.attributes.get("spanproof.supervisor.decision") for span in spans)
        findings = judge(Recording(order.build(table_of(spans)))).findings
        assert [f.message for f in findings if f.code == "actor.supervision"] == []
    assert min(decisions[verb] for verb in Verb) > 5


@pytest.mark.parametrize("on_error", [{"ValueError": "stop"}, {ValueError: "resume"}, Verb.STOP])
def test_rules_that_cannot_be_followed_are_refused(on_error):
    with pytest.raises(UsageError, match="on_error"):
        shop(on_error=on_error)
