"""Walks through graphs, against plain references on random graphs."""

import random
from functools import partial
from itertools import pairwise
from operator import eq

import pytest

from spanproof.walks import find_path, in_postorder, reach

N = 8


@pytest.fixture(params=range(12))
def graph(request):
    chance = random.Random(request.param)
    return [chance.choices(range(N), k=chance.randrange(3)) for _ in range(N)]


def count_steps(graph, starts):
    steps, level = {}, set(starts)
    for n in range(N):
        steps = dict.fromkeys(level, n) | steps
        level = {other for node in level for other in graph[node]}
    return steps


def test_all_that_is_reached_is_listed_once_nearest_first(graph):
    found, steps = reach([1, 0, 1], graph.__getitem__), count_steps(graph, [0, 1])
    assert found[:2] == [1, 0]
    assert sorted(found) == sorted(steps)
    assert [steps[node] for node in found] == sorted(steps.values())


def test_a_path_is_a_shortest_one_with_at_least_one_edge(graph):
    edges = [[(other, other) for other in others] for others in graph]
    steps = count_steps(graph, graph[0])
    for goal in range(N):
        path = find_path(0, edges.__getitem__, partial(eq, goal))
        assert len(path) == steps.get(goal, -1) + 1
        assert path[-1:] in ([], [goal])
        assert all(b in graph[a] for a, b in pairwise([0, *path]))


def test_postorder_is_that_of_a_recursive_search(graph):
    seen = set()

    def leave(nodes):
        for node in reversed(nodes):
            if node not in seen:
                seen.add(node)
                yield from leave(graph[node])
                yield node

    assert list(in_postorder([0, 1], graph.__getitem__)) == list(leave([0, 1]))
