"""Which of the marker, the command line and the project's settings decides."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from spanproof import Severity
from spanproof.testing.policy import Policies
from spanproof.topics.requests.n_plus_one.limits import MANY


def choose(root, *markers, fail_on=None):
    option = SimpleNamespace(
        spanproof_fail_on=fail_on,
        spanproof_baseline=None,
        spanproof_write_baseline=None,
        spanproof_check=[],
    )
    config = SimpleNamespace(
        rootpath=root, option=option, invocation_params=SimpleNamespace(dir=root)
    )
    return Policies(config).choose([pytest.mark.spanproof(**one).mark for one in markers])


def test_the_defaults_suit_tests(tmp_path):
    policy = choose(tmp_path)
    assert policy.plan.gate.severity is Severity.WARNING
    assert policy.plan.thresholds[MANY] == 5
    assert policy.plan.known.codes == {"convention.unknown_service"}
    assert not choose(tmp_path, {"only": "convention.unknown_service"}).plan.known.codes


@pytest.mark.parametrize(
    ("file", "prefix"), [("root/spanproof.toml", ""), ("pyproject.toml", "tool.spanproof.")]
)
def test_the_closest_choice_wins(tmp_path, file, prefix):
    (root := tmp_path / "root").mkdir()
    (tmp_path / file).write_text(
        f'[{prefix}check]\nfail-on = "error"\nignore = ["pattern.gap"]\n'
        "thresholds = {n-plus-one-many = 12}\n"
    )
    policy = choose(root)
    assert policy.plan.gate.severity is Severity.ERROR
    assert policy.plan.thresholds[MANY] == 12
    assert "pattern.gap" in policy.plan.known.codes
    assert choose(root, fail_on="note").plan.gate.severity is Severity.NOTE
    assert choose(root, fail_on="never").plan.gate.severity is None
    markers = {}, {"fail_on": Severity.WARNING}, {"fail_on": "error"}
    assert choose(root, *markers, fail_on="note").plan.gate.severity is Severity.WARNING
