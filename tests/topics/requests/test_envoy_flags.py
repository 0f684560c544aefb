"""Envoy's response flags give the cause of a failed call, and its advice."""

import pytest
from tests.support.field_worlds import host
from tests.support.parts import differences
from tests.support.rule_scenes import Scene

import spanproof
from spanproof.findings.faults import identify
from spanproof.vocabulary.envoy import FAMILY_OF

PROXY, FAR_PROXY = host("web-proxy"), host("api-proxy")


def call_through_proxy(scene, flags, status=503, start=0, length=2, error=""):
    request = scene.serve(start, length + 4, status=500)
    call = scene.get(request, start + 1, length + 2, status=status, error="")
    proxied = scene.get(call, start + 2, length, status=status, error=error)
    proxied.on = PROXY
    proxied.attributes["response_flags"] = flags
    return proxied


def fail(*flags, **more):
    scene = Scene("status.origin")
    for nth, one in enumerate(flags):
        call_through_proxy(scene, one, start=1000 * nth, **more)
    return scene


def test_every_flag_that_can_explain_a_failure_is_known():
    flags = "LH UH UT LR UR UF UC UO NR FI RL UAEX RLSE DC URX SI IH DPE UMSDR NFCF DT UPE NC OM DF"
    assert sorted(FAMILY_OF) == sorted([*flags.split(), "DO", "DR", "UDO"])


@pytest.mark.parametrize(
    ("flags", "flag", "advice"),
    [
        ("UH", "UH", "instances of the callee run"),
        ("UF,URX", "UF", "listens on this address"),
        ("URX, UO", "UO", "circuit breaker"),
        ("DI,FI", "FI", "fault injection"),
        ("OWN,UC", "UC", "idle connections"),
        ("URX", "URX", "sheds load"),
        ("-", None, "sheds load"),
        ("DI", None, "sheds load"),
        ("UHX", None, "sheds load"),
    ],
)
def test_the_flag_that_is_the_cause_chooses_the_advice(flags, flag, advice):
    finding = fail(flags).find()
    assert finding.evidence.get("response_flags") == (flag and {flag: 1})
    assert (f"(response flag {flag})" in " ".join(finding.details)) == bool(flag)
    assert advice in finding.advice


@pytest.mark.parametrize(("others", "advice"), [(1, "instances"), (2, "sheds load")])
def test_the_advice_needs_half_of_the_errors(others, advice):
    finding = fail("UH", *["-"] * others).find()
    assert finding.details[0].startswith("In 1 of them: Envoy had no healthy instance")
    assert advice in finding.advice


def test_a_refusal_explains_the_error_of_the_application():
    finding = fail("RL", status=429, error=None).find()
    assert "the proxy's rate limit" in finding.advice


@pytest.mark.parametrize(("other_start", "is_named"), [(1, True), (7, False)])
def test_a_refusal_explains_a_request_that_fails_after_it(other_start, is_named):
    scene = Scene("status.origin")
    request = scene.serve(0, 10, status=502)
    scene.get(request, 4, 2, status=404).attributes["response_flags"] = "NR"
    scene.get(request, other_start, 2, status=200)
    assert ("the proxy's routes" in scene.find().advice) == is_named


def test_an_attempt_with_another_status_explains_nothing():
    scene = Scene("status.origin")
    call_through_proxy(scene, "RL", status=429, error=None).parent.attributes[
        "http.response.status_code"
    ] = 500
    assert "response_flags" not in scene.find().evidence


def test_a_client_that_left_may_be_a_proxy_that_timed_out():
    scene = Scene("status.origin")
    proxied = call_through_proxy(scene, "UT", status=504, length=500)
    served = scene.serve(3, 499, "/b", on=FAR_PROXY, parent=proxied, status=0, error="")
    served.attributes["response_flags"] = "DC"
    finding = scene.find()
    assert finding.evidence["response_flags"] == {"UT": 1}
    assert "timeout" in finding.advice


def test_a_flag_leaves_the_identity_alone():
    reports = (spanproof.check(fail(flags).table, only="status") for flags in ("UH", "-"))
    assert len({identify(one.findings[0]) for one in reports}) == 1


@pytest.mark.extended
@pytest.mark.compiled
def test_parts_give_the_findings_of_the_whole():
    assert differences(fail("UH", "-", "UF", "UH").table, 3, only="status") == []
