"""What the checks about requests say that they covered, and how they name and rank findings."""

import pytest
from tests.support.field_worlds import Machine
from tests.support.request_worlds import recording_of, thresholds
from tests.support.rule_scenes import Scene

from spanproof.topics.requests.judge import analyse_rules


def judge(scene):
    check = scene.code.partition(".")[0]
    return recording_of(scene, thresholds()).run(analyse_rules(check, [scene.code], None))


@pytest.mark.parametrize(
    ("code", "is_unfinished", "is_partial"),
    [("pattern.gap", True, True), ("pattern.gap", False, False), ("status.mismatch", True, False)],
)
def test_only_patterns_need_the_rest_of_an_unfinished_request(code, is_unfinished, is_partial):
    scene = Scene(code)
    request = scene.serve(0, 9)
    if is_unfinished:
        request.attributes["spanproof.unfinished"] = True
    lacking = "1 unfinished request could be checked only in part: GET /a"
    assert judge(scene).lacking == (lacking if is_partial else "")


@pytest.mark.parametrize(
    ("code", "needs_kinds"), [("pattern.gap", True), ("status.mismatch", False)]
)
def test_statuses_are_checked_whatever_spans_lack(code, needs_kinds):
    scene = Scene(code)
    scene.serve(0, 9).kind = 0
    assert (judge(scene).covered != {"spans": 1}) == needs_kinds


def test_an_identity_does_not_depend_on_the_other_environments_in_the_input():
    def identify(*environments):
        scene = Scene("status.origin")
        for name in environments:
            on = Machine("web", {"deployment.environment.name": name})
            scene.serve(0, 9, on=on, error="no price" if name == "live" else None)
        (finding,) = judge(scene).findings
        return finding.identity

    assert identify("live") == identify("live", "staging") != ""


@pytest.mark.parametrize(("n", "words"), [(1, "1 span has"), (2, "2 spans have")])
def test_spans_with_the_default_service_name_are_counted(n, words):
    scene = Scene("convention.unknown_service")
    scene.serve(0, 9)
    for _ in range(n):
        scene.serve(0, 9, on=Machine("unknown_service:node"))
    assert scene.find().message == f"{words} the SDK's default service name, unknown_service:node"
