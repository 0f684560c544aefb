"""Quotients of others' transition systems have the sizes that mCRL2 gives them."""

import pytest
from tests.support.shared import rows_in, shared

from spanproof.topics.processes.bisimulation.quotients import quotient
from spanproof.topics.processes.lts.aut import read_aut


@pytest.mark.integration
@pytest.mark.parametrize("relation", ["strong", "branching", "dp-branching", "weak"])
def test_large_systems_have_the_stated_classes(relation):
    for row in rows_in(shared("algebra/aut/classes.csv")):
        small, _ = quotient(read_aut(str(shared(f"algebra/aut/{row['file']}"))), relation)
        assert small.n_states == int(row[relation.replace("-", "")]), row["file"]


def test_small_systems_have_the_stated_quotients():
    for row in rows_in(shared("algebra/aut/small/classes.csv")):
        lts = read_aut(str(shared(f"algebra/aut/small/{row['file']}")))
        small, classes = quotient(lts, "simulation")
        found = {
            "simulation_equivalence_classes": classes.max() + 1,
            "simulation_minimal_states": small.n_states,
            "simulation_minimal_transitions": small.n_transitions,
        }
        for relation in ("strong", "branching", "dp-branching", "weak", "dp-weak"):
            small, name = quotient(lts, relation)[0], relation.replace("-", "")
            found |= {f"{name}_classes": small.n_states, f"{name}_transitions": small.n_transitions}
        assert found == {column: int(row[column]) for column in found}, row["file"]
