"""`assert_no_race` in suites as its users write them. The assertions are in `programs/`."""

import os
import sys
import sysconfig
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

OLDEST = os.environ.get("SPANPROOF_OLDEST_LIBRARIES")
NEWEST = os.environ.get("SPANPROOF_NEWEST_LIBRARIES")


@pytest.mark.extended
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


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["sqlite", "psycopg2"])
def test_sqlalchemy(run_suite, driver):
    run_suite("with_sqlalchemy.py", driver)


@pytest.mark.extended
def test_against_a_simple_twin(run_suite):
    run_suite("with_a_twin.py", "sqlite")


def start_pytest(python, first=""):
    """Another Python has no pytest, and borrows ours. `first` is a folder that goes before ours."""
    paths = f"sys.path.insert(0, {first!r}); sys.path.append({sysconfig.get_path('purelib')!r})"
    return [python, "-c", f"import sys; {paths}; import pytest; sys.exit(pytest.main())"]


@pytest.mark.extended
@pytest.mark.skipif(not NEWEST, reason="`.ci/run` installs the newest Python and Django")
def test_the_newest_python(run_suite):
    cases = "asynchronous or upload or for_update"
    run_suite("with_django.py", "sqlite", "-k", cases, start=start_pytest(NEWEST))


@pytest.mark.extended
@pytest.mark.skipif(not (OLDEST and NEWEST), reason="`.ci/run` installs these libraries")
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
@pytest.mark.parametrize("age", ["oldest", "newest"])
def test_the_advice_works_as_it_is_worded(run_suite, tmp_path, monkeypatch, driver, age):
    """The assertion needs a later Python than the oldest, so ours borrows that one's ORMs."""
    (borrowed := tmp_path / "site-packages").mkdir()
    for library in ("django", "sqlalchemy") if age == "oldest" else ():
        [folder] = Path(OLDEST).parents[1].glob(f"lib/python3.9/site-packages/{library}")
        (borrowed / library).symlink_to(folder)
    if age == "newest":
        monkeypatch.setenv("PSYCOPG_IMPL", "python")  # our compiled one is for our Python
    python = NEWEST if age == "newest" else sys.executable
    run_suite("following_advice.py", driver, start=start_pytest(python, str(borrowed)))


@pytest.mark.extended
def test_schemas(run_suite):
    run_suite("with_schemas.py", "psycopg")


def test_under_the_probe(run_suite):
    """The test passes, but replays leave no spans, so the session is unknown."""
    plugin = ["-p", "spanproof.testing.plugin", "--spanproof-instrument"]
    run_suite("with_sqlalchemy.py", "psycopg2", *plugin, "-k", "lost_update", status=3)


@pytest.mark.extended
@pytest.mark.parametrize("driver", ["sqlite", "psycopg"])
def test_the_same_result_100_times(run_suite, driver):
    run_suite("with_django.py", driver, "-k", "Repetitions")
