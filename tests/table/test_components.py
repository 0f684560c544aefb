"""Union-find and connected components, against networkx."""

import random

import networkx as nx
import numpy as np
import pytest
from tests.support.properties import draw_seeds

from spanproof.table.components import find_strong_in_lists, find_weak
from spanproof.table.disjoint_sets import DisjointSets


def group(labels):
    return {frozenset(i for i, own in enumerate(labels) if own == label) for label in labels}


@pytest.mark.parametrize("seed", draw_seeds(200))
def test_they_find_the_same_sets_as_networkx(seed):
    rng = random.Random(seed)
    n = rng.randrange(1, 30)
    edges = [(rng.randrange(n), rng.randrange(n)) for _ in range(rng.randrange(2 * n))]
    graph = nx.empty_graph(n, nx.DiGraph)
    graph.add_edges_from(edges)
    sets = DisjointSets()
    for kept, other in edges:
        root = sets.find(kept)
        sets.join(kept, other)
        assert sets.find(other) == root
    weak = {*map(frozenset, nx.weakly_connected_components(graph))}
    assert group([*map(sets.find, range(n))]) == weak
    assert group(find_weak(n, *np.array(edges, np.int64).reshape(-1, 2).T)) == weak
    strong = {*map(frozenset, nx.strongly_connected_components(graph))}
    assert group(find_strong_in_lists([[*graph[node]] for node in range(n)])) == strong
