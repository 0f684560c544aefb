"""A runner of Spring Boot is a script, unless it only prepares a server."""

import pytest
from tests.java.runs import Run

pytestmark = pytest.mark.extended

JAR = "--", "java", "-jar", "web/target/shop.jar", "--server.address=127.0.0.1"
NO_SERVER = "--spring.main.web-application-type=none"


def list_serious(run):
    return [finding["code"] for finding in run.findings if finding["severity"] != "note"]


@pytest.mark.parametrize(
    ("boot", "options", "codes"),
    [
        (3, ("--report=loop", NO_SERVER), ["pattern.n_plus_one"]),
        (3, ("--report=fixed", NO_SERVER), []),
        (4, ("--report=exit",), ["pattern.n_plus_one"]),
    ],
)
def test_a_loop_in_a_runner_fails_the_run(packaged, full_cache, tmp_path, boot, options, codes):
    run = Run(packaged(boot), tmp_path, full_cache).complete(*JAR, *options)
    assert (list_serious(run), run.status) == (codes, len(codes)), run.text


def test_a_loop_before_the_first_request_of_a_server_is_minor(packaged, full_cache, tmp_path):
    run = Run(packaged(3), tmp_path, full_cache).visit(["/fixed/jdbc"], *JAR, "--report=loop")
    assert (list_serious(run), run.status) == ([], 0), run.text
    assert "pattern.n_plus_one" in [finding["code"] for finding in run.findings]
