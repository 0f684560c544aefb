"""The probe leaves no reference cycles, which a program's tests for leaks would find."""

import json
import re
from collections import Counter
from importlib.util import find_spec

import pytest
from tests.support.spools import PROGRAMS, SERVER

pytestmark = pytest.mark.integration


@pytest.mark.extended
def test_no_work_leaves_more_cyclic_garbage_than_without_the_probe(probe):
    runs = [probe.run(PROGRAMS / "leaving_garbage.py", is_probed=one) for one in (False, True)]
    assert [status for status, _out, _errors in runs] == [0, 0], runs
    plain, probed = (json.loads(out) for _status, out, _errors in runs)
    added = {shape: Counter(probed[shape]) - Counter(plain[shape]) for shape in plain}
    for shape in filter(plain.get, plain):  # reading an object of a cycle may create its `__dict__`
        del added[shape]["builtins.dict"]
    assert not {shape: kinds for shape, kinds in added.items() if kinds}
    assert not probe.read_unseen()
    routes = {span["name"] for span in probe.read_spans(SERVER)}
    assert routes >= {"GET /stream/<name>", "GET /wait", "GET /<id>", "GET /{name}"}


def test_tornados_own_tests_for_cycles_give_the_same_results(probe):
    if not find_spec(module := "tornado.test.circlerefs_test"):
        pytest.skip("this Tornado has no tests")
    words = "-m", "tornado.test.runtests", "--verbose", module
    runs = [probe.run(*words, is_probed=one) for one in (False, True)]
    plain, probed = (re.findall(r"(?m)^test_.*", errors) for _status, _out, errors in runs)
    assert len(plain) >= 5
    assert probed == plain
    assert [status for status, _out, _errors in runs] == [0, 0]
    assert len(probe.read_spans(SERVER)) >= 4
