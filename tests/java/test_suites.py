"""`dev --fail-on bug` around the shop's own tests."""

import pytest
from tests.java.runs import Run
from tests.java.shops import Shop, require
from tests.languages.programs import LOOP, TIMED

pytestmark = pytest.mark.extended


@pytest.fixture(scope="module", params=["maven", "gradle"])
def tool(request):
    return request.param


@pytest.fixture(scope="module")
def run(tool, full_cache, tmp_path_factory):
    if tool == "maven":
        boot, java, command = 4, 25, ["mvn", "-B", "test"]
    else:
        boot, java, command = 3, 17, [require("GRADLE"), "test"]
    folder = tmp_path_factory.mktemp(f"{tool}-test")
    run = Run(Shop(folder, boot), folder, full_cache, java)
    return run.complete("--fail-on", "bug", "--", *command)


def test_the_tests_pass_but_the_run_fails(run):
    assert "BUILD SUCCESS" in run.text
    assert run.status == 1, run.text
    assert "no spans" not in run.text


def test_only_the_applications_loops_are_reported_each_at_its_line(run):
    findings = [finding for finding in run.findings if finding["code"] not in TIMED]
    findings = [finding for finding in findings if finding["harm"] != "minor"]
    places = [(one["code"], *one.get("location", {}).values()) for one in findings]
    marks = "load: lazy-collection", "load: lazy-object", "load: jdbc", "fix: find-by-id"
    assert sorted(places) == sorted((LOOP, *run.shop.find(mark)) for mark in marks), run.text


def test_the_report_names_the_tests_with_a_loop_and_no_other(run):
    report = run.text.rpartition("BUILD SUCCESS")[2]
    tests = "directly", "throughMockMvc", "onAnotherThread", "dynamically"
    assert [name for name in tests if f"ListsTest#{name}" not in report] == []
    accused = {
        name for one in run.findings if one["code"] == LOOP for name in one["evidence"]["tests"]
    }
    assert {name.partition("#")[0] for name in accused} == {"example.ListsTest"}


def test_the_healthy_tests_were_traced(run):
    names = {span.get("test.case.name") for span in run.spans}
    healthy = "atOnce", "forEachItem", "inOneTransaction", "inACallback", "withAnError"
    assert names >= {f"example.HealthyTest#{name}" for name in healthy}


def test_a_batch_has_its_size(run):
    sizes = {span.get("db.operation.batch.size") for span in run.spans} - {None}
    assert sizes == {"3"}


def test_only_the_jvm_of_the_tests_has_the_agent_and_nothing_remains(run, tool):
    assert run.list_jvms() == [tool, "shop agent extension"]
    assert (run.left_running, run.changed) == ([], [])


def test_gradle_runs_the_tests_that_are_up_to_date(run, tool, full_cache, tmp_path):
    if tool != "gradle":
        pytest.skip("Maven runs them anyway")
    again = Run(run.shop, tmp_path, full_cache)
    assert again.complete("--fail-on", "bug", "--", require("GRADLE"), "test").status == 1
    assert "ListsTest#directly" in again.text
