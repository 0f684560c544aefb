"""`assert_no_race` in suites as its users write them. The assertions are in `programs/`."""

import os
import sysconfig

import pytest

NEWEST = os.environ.get("SPANPROOF_NEWEST_LIBRARIES")
pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("driver", "cases"),
    [
        ("sqlite", "Kinds or Masks"),
        ("sqlite", "Surroundings"),
        ("psycopg", "Kinds or random_values or before_the_commit"),
    ],
)
def test_django(run_suite, driver, cases):
    run_suite("with_django.py", driver, "-k", cases)


@pytest.mark.parametrize("driver", ["sqlite", "psycopg2"])
def test_sqlalchemy(run_suite, driver):
    run_suite("with_sqlalchemy.py", driver)


def test_against_a_simple_twin(run_suite):
    run_suite("with_a_twin.py", "sqlite")


@pytest.mark.skipif(not NEWEST, reason="`.ci/run` installs the newest Python and Django")
def test_the_newest_python(run_suite):
    """It has no pytest, and borrows ours."""
    start = f"import sys; sys.path.append({sysconfig.get_path('purelib')!r}); import pytest"
    python = [NEWEST, "-c", f"{start}; sys.exit(pytest.main())"]
    run_suite(
        "with_django.py", "sqlite", "-k", "asynchronous or upload or for_update", start=python
    )


def test_schemas(run_suite):
    run_suite("with_schemas.py", "psycopg")


def test_under_the_probe(run_suite):
    plugin = ["-p", "spanproof.testing.plugin", "--spanproof-instrument"]
    run_suite("with_sqlalchemy.py", "psycopg2", *plugin, "-k", "lost_update")


@pytest.mark.long
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
def test_the_same_result_100_times(run_suite, driver):
    run_suite("with_django.py", driver, "-k", "Repetitions")
