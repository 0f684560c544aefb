"""An older baseline opens whole, and the report says if its entries match nothing."""

import json
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.inner_pytest import run_pytest
from tests.support.loop_worlds import AUTHOR, COVER, loop
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment

import spanproof
from spanproof import Verdict
from spanproof.report import json_report, junit, markdown, sarif
from spanproof.report.known import baseline_of, known

RELEASED = ROOT / "tests/data/released"
LOOP = "pattern.n_plus_one"


def check(world, baseline=False, **options):
    return spanproof.check(world.table, **{"only": "pattern", "baseline": baseline, **options})


def write(path, findings, **changes):
    content = json.loads(baseline_of(findings)[0]) | changes
    path.write_text(json.dumps({key: one for key, one in content.items() if one is not None}))
    return path


@pytest.mark.parametrize("release", ["125cdd4", "ed165520", "34c29b81"])
def test_each_entry_of_an_older_baseline_is_read(release):
    entries = json.loads((path := RELEASED / f"{release}.baseline").read_bytes())["findings"]
    baseline = known([], path)
    assert baseline.is_old
    assert baseline.baseline == {e.get("identity", e["fingerprint"]): e["code"] for e in entries}


def test_every_format_counts_the_entries_and_names_the_command(tmp_path):
    path = write(tmp_path / "known.json", check(loop(AUTHOR, COVER)).findings, revisions=None)
    report = check(loop(AUTHOR), path)
    assert (report.verdict, report.known, report.fixed) == (Verdict.HOLDS, {LOOP: 1}, ())
    for render in (str, markdown.render, json_report.render, sarif.render, junit.render):
        text = render(report).replace("\\", "").replace("`", "")
        assert "no finding matches 1 entry of the baseline" in " ".join(text.split())
        assert "spanproof check INPUT --write-baseline FILE" in " ".join(text.split())


@pytest.mark.parametrize(
    ("revisions", "statements", "options", "n_unmatched"),
    [
        (None, [COVER], {}, 1),
        ({LOOP: 4}, [COVER], {}, 1),
        ({LOOP: 5}, [COVER], {}, 0),  # with today's names, an entry without a finding is fixed
        (None, [AUTHOR], {}, 0),
        (None, [AUTHOR], {"ignore": f"{LOOP}:web"}, 0),
        (None, [COVER], {"ignore": LOOP}, 0),
        (None, [COVER], {"only": "pattern.gap"}, 0),
    ],
)
def test_only_the_compared_entries_of_an_older_baseline_count(
    tmp_path, revisions, statements, options, n_unmatched
):
    path = write(tmp_path / "known.json", check(loop(AUTHOR)).findings, revisions=revisions)
    report = check(loop(*statements), path, **options)
    assert len(report.unmatched) == len(report.inputs[0].remarks) == n_unmatched


@pytest.mark.integration
def test_dev_names_its_own_command(tmp_path):
    done = subprocess.run(
        [*DEV, "--baseline", RELEASED / "34c29b81.baseline", "--", sys.executable, "endpoints.py"],
        cwd=RELEASED / "live",
        env=clean_environment() | {"XDG_STATE_HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    assert done.returncode == 1, done.stderr
    assert "again: spanproof dev --write-baseline FILE -- COMMAND" in " ".join(done.stdout.split())
    assert "fixed" not in done.stdout


@pytest.mark.integration
def test_pytest_counts_the_entries_that_no_test_matches(tmp_path):
    for file in (RELEASED / "live").glob("shelves*"):
        (tmp_path / file.name).write_bytes(file.read_bytes())
    content = json.loads((tmp_path / "shelves-plugin-set.7cdb52b9.baseline").read_bytes())
    del content["revisions"]
    content["findings"].append({"code": LOOP, "fingerprint": "0" * 16})
    (tmp_path / "old.json").write_text(json.dumps(content))
    words = "shelves_tests.py", "--spanproof-instrument", "--spanproof-baseline=old.json"
    run = run_pytest(tmp_path, *words, OTEL_SERVICE_NAME="shop")
    assert run.status == 0, run.output
    assert run.output.count("no finding matches 1 entry of the baseline") == 1
    assert "write it again: pytest --spanproof-write-baseline FILE" in run.output
