"""A server finds the faults of queues, queries, agents and telemetry that `check` finds."""

import pytest
from tests.support.judged_store import judged_store, make_options
from tests.support.rule_examples import EXAMPLE_CODES, write_examples

import spanproof

pytestmark = pytest.mark.integration


def test_each_example_is_found_by_the_server(tmp_path):
    path = write_examples(tmp_path)
    whole = spanproof.check(path).findings
    assert {one.code for one in whole} >= EXAMPLE_CODES
    with judged_store(tmp_path / "store", make_options()) as store:
        store.send(path.read_bytes())
        store.settle(8)
        store.settle(1000)
        served = {(one.code, one.message) for one in store.findings if one.code in EXAMPLE_CODES}
    assert served == {(one.code, one.message) for one in whole if one.code in EXAMPLE_CODES}
