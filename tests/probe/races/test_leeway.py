"""Which steps a worker takes without asking. The gate is real, and the supervisor is this test."""

import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from spanproof.probe.races.gate import Gate
from spanproof.probe.races.model import READ, Leeway
from spanproof.probe.races.processes import Mailbox


@pytest.fixture
def talk():
    """Each question is answered with the `leeway`."""
    ours, theirs = Mailbox.make_pair()
    talk = SimpleNamespace(asked=[], sent=[], mailbox=ours, lock=threading.Lock())

    def ask(*question):
        talk.asked.append(question)
        return talk.gate.n_steps, READ, talk.leeway

    channel = SimpleNamespace(descriptor=-1, ask=ask, send=talk.sent.append)
    talk.gate, talk.leeway = Gate("B", channel, theirs, "", [talk.lock]), Leeway(9, has_rival=True)
    with closing(ours), closing(theirs):
        yield talk


def does_ask(talk, key="k"):
    n_asked = len(talk.asked)
    with talk.gate.run_command("GET", (key,), None, is_read=True):
        return len(talk.asked) > n_asked


def test_it_asks_again_when_its_leeway_is_used_up(talk):
    talk.leeway = Leeway(2)
    assert [does_ask(talk) for _ in range(5)] == [True, False, False, True, False]
    ends = [place for kind, place, *_ in talk.mailbox.take() if kind == "done"]
    assert (ends, talk.sent) == ([0, 1, 2, 3, 4], [])


def test_beside_a_rival_it_asks_in_a_loop_but_not_on_a_new_line(talk):
    assert does_ask(talk)
    assert not does_ask(talk)
    assert [does_ask(talk, str(number)) for number in range(3)] == [False, True, True]
    assert [is_repeating for *_, (*_locks, is_repeating) in talk.asked] == [False, True, True]


def test_a_recursion_is_a_loop(talk):
    def retry(n_left):
        has_asked = does_ask(talk)
        return [has_asked, *retry(n_left - 1)] if n_left else [has_asked]

    assert retry(3) == [True, False, True, True]


def test_the_next_run_repeats_nothing_and_describes_nothing_again(talk):
    for _ in range(2):
        talk.gate.begin_run(0)
        assert does_ask(talk)
    first, second = talk.asked
    assert first[2] is not None
    assert second == ("step", first[1], None, (set(), set(), False))


@pytest.mark.parametrize("has_rival", [False, True])
def test_a_lock_in_memory_matters_only_beside_a_rival(talk, has_rival):
    talk.leeway = Leeway(9, has_rival)
    does_ask(talk)
    with talk.lock:
        assert does_ask(talk) is has_rival
    assert not does_ask(talk)


def test_it_asks_once_its_leeway_is_withdrawn(talk):
    does_ask(talk)
    talk.mailbox.offer()
    assert does_ask(talk)
    assert not does_ask(talk)


@pytest.mark.extended
def test_no_step_is_lost_if_it_is_too_large_or_the_mailbox_is_full(talk):
    talk.leeway = Leeway(10**6)
    does_ask(talk)
    assert does_ask(talk, "k" * 10**5)
    assert any([does_ask(talk) for _ in range(20_000)])  # noqa: C419 - all are taken
    kinds = [message[0] for message in (*talk.mailbox.take(), *talk.asked, *talk.sent)]
    assert kinds.count("step") == kinds.count("done") == 20_002
