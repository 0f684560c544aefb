"""Which lines are funnels, and so which line of a stack is its place."""

import random

import pytest
from tests.support.properties import draw_seeds

from spanproof.calls.funnels import Sending, find_funnels, find_place
from spanproof.calls.stack_traces import Frame


def send(names, target, statement=""):
    return Sending(tuple(Frame(name, 1, "") for name in names.split()), target, statement or target)


def name_places(*sendings):
    funnels = find_funnels(sendings)
    return [one.stack[find_place(one.stack, funnels)].file for one in sendings]


def test_a_line_is_a_funnel_if_its_callers_decide_the_table():
    assert name_places(send("load a", "book"), send("load b", "author")) == ["a", "b"]
    assert name_places(send("load a", "book"), send("load b", "book")) == ["load", "load"]


def test_one_table_takes_three_callers_with_a_statement_of_their_own():
    sendings = [send(f"find {name}", "book", name) for name in "abc"]
    assert name_places(*sendings) == ["a", "b", "c"]
    assert name_places(*sendings[:2]) == ["find", "find"]


def test_a_line_that_sends_several_statements_for_its_callers_is_a_place():
    eager = [send(f"list {caller}", table) for caller in "ab" for table in ("book", "author")]
    assert name_places(*eager) == ["list"] * 4
    assert name_places(*eager[:3]) == ["list"] * 3  # the second found no book
    assert name_places(*eager[:2]) == ["list"] * 2


def test_each_layer_is_skipped_only_if_its_own_callers_differ():
    assert name_places(
        send("query find service a", "book"),
        send("query find service b", "book"),
        send("query find c", "author"),
        send("query save d", "order"),
    ) == ["service", "service", "c", "save"]


def test_a_known_client_of_a_cache_needs_no_second_key():
    client, other = "/site-packages/django_redis/client.py", "/site-packages/shop/cache.py"
    assert name_places(send(f"{client} a", "user:?")) == ["a"]
    assert name_places(send(f"{other} a", "user:?")) == [other]


def test_a_layer_may_be_told_apart_far_out():
    assert name_places(send("query retry a", "book"), send("query retry b", "tag")) == ["a", "b"]


def test_a_stack_that_has_lost_frames_is_no_other_caller():
    before, after = send("first own helper view", "book"), send("second own view", "author")
    others = send("first x", "tag"), send("second y", "shelf")
    assert name_places(before, after, *others) == ["own", "own", "x", "y"]


def test_a_stack_of_funnels_alone_keeps_its_first_line():
    known = send("query find a", "book"), send("query find b", "tag")
    assert name_places(*known, send("query find", "shelf")) == ["a", "b", "query"]


@pytest.mark.parametrize("seed", draw_seeds(20))
def test_the_order_of_the_calls_does_not_matter(seed):
    chance = random.Random(seed)
    sendings = [
        send(" ".join(chance.sample("abcdef", 3)), chance.choice("xyz"), chance.choice("12345"))
        for _ in range(25)
    ]
    assert find_funnels(sendings) == find_funnels(chance.sample(sendings, len(sendings)))
