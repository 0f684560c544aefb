"""What keeps a build tool from skipping tests. tests/java runs Gradle itself."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from spanproof.serve.build_caches import force_tasks, force_wireit, list_kept_caches
from spanproof.serve.dev import node

SCRATCH = Path("my scratch")


def test_the_switches_win_against_the_environment_and_other_options_stay():
    own = {"TURBO_FORCE": "false", "WIREIT_CACHE": "github", "MAVEN_OPTS": "-Xmx1g", "A": "b"}
    words, forced = force_tasks(["npm", "test"], own, SCRATCH)
    assert words == ["npm", "test"]
    assert (forced["TURBO_FORCE"], forced["NX_SKIP_NX_CACHE"]) == ("true", "true")
    assert (forced["WIREIT_CACHE"], forced["A"]) == ("none", "b")
    assert Path(forced["TURBO_CACHE_DIR"]).parent == SCRATCH
    assert forced["MAVEN_OPTS"].startswith("-Xmx1g -Dmaven.build.cache.skipCache=true ")


@pytest.mark.parametrize(
    ("command", "place"),
    [("./gradlew test", 1), ("env A=b gradle test", 3), ("sh test.sh", 0), ("make gradle", 0)],
)
def test_gradle_gets_an_init_script_or_else_loses_its_history(command, place):
    words, forced = force_tasks(command.split(), {}, SCRATCH)
    if place:
        assert (words.pop(place), Path(words.pop(place)).is_file()) == ("--init-script", True)
    assert words == command.split()
    history = f'"-Dorg.gradle.projectcachedir={SCRATCH / "gradle"}"'
    assert (history in forced.get("GRADLE_OPTS", "")) == (not place)


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("go test ./...", "go test -count=1 ./..."),
        ("go test -C a .", "go test -C a -count=1 ."),
        ("go run test", "go run test"),
        ("go", "go"),
    ],
)
def test_go_runs_its_tests_again(command, expected):
    assert force_tasks(command.split(), {}, SCRATCH)[0] == expected.split()


@pytest.mark.parametrize(
    ("command", "config", "tools"),
    [
        ("turbo run test --force=false", "", ["Turborepo"]),
        ("turbo run test --force", "", []),
        ("deploy --force=false", "", []),
        ("env TURBO_FORCE=0 npm test", "", ["Turborepo"]),
        ("env NX_SKIP_NX_CACHE=false nx test", "", ["Nx"]),
        ("env NX_SKIP_NX_CACHE=true nx test", "", []),
        ("env WIREIT_CACHE=local npm test", "", ["Wireit"]),
        ("env WIREIT_CACHE=none npm test", "", []),
        ("mvn test", "-Dmaven.build.cache.skipCache=false", ["Maven"]),
        ("mvn test", "-Dmaven.build.cache.enabled=true", []),
    ],
)
def test_a_setting_that_keeps_a_cache_is_named(tmp_path, command, config, tools):
    (tmp_path / ".mvn").mkdir()
    (tmp_path / ".mvn/maven.config").write_text(config)
    assert [one.split()[0] for one in list_kept_caches(command.split(), tmp_path)] == tools


def run_tool(folder, script, program, *words, **variables):
    """Run a program of ours at a tool's place. Return its output and the probe's notices."""
    if not shutil.which("node"):
        pytest.skip("needs Node")
    (file := folder / "node_modules" / script).parent.mkdir(parents=True)
    file.write_text(program)
    (spool := folder / "spool").mkdir()
    given = {"PATH": os.environ["PATH"], "SPANPROOF_SPOOL": str(spool), **variables}
    output = subprocess.check_output(
        ["node", file, *words], env=node.add_probe(given, None), cwd=folder, text=True
    )
    return output.strip(), "".join(one.read_text() for one in spool.iterdir())


@pytest.mark.integration
@pytest.mark.parametrize(
    ("script", "words", "variables", "is_named"),
    [
        ("turbo/bin/turbo", [], {"TURBO_FORCE": "true"}, False),
        ("turbo/bin/turbo", ["--force=false"], {"TURBO_FORCE": "true"}, True),
        ("nx/dist/bin/nx.js", [], {"NX_SKIP_NX_CACHE": "false"}, True),
        ("lerna/dist/cli.js", [], {}, False),
        ("wireit/bin/wireit.js", [], {"WIREIT_CACHE": "local"}, True),
    ],
)
def test_the_probe_names_a_cache_that_a_script_keeps(tmp_path, script, words, variables, is_named):
    _output, notices = run_tool(tmp_path, script, "", *words, **variables)
    assert ("may have skipped tests" in notices) == is_named


@pytest.mark.integration
@pytest.mark.parametrize(
    ("script", "expected"), [("wireit/bin/wireit.js", "ENOENT none"), ("other/bin/a.js", "fresh")]
)
def test_only_wireit_finds_no_record_of_its_last_run(tmp_path, script, expected):
    (record := tmp_path / ".wireit/74657374/fingerprint").parent.mkdir(parents=True)
    record.write_text("fresh")
    program = """import("fs/promises")
        .then((fs) => fs.readFile(process.argv[2], "utf8"))
        .then(console.log, (error) => console.log(error.code, process.env.WIREIT_CACHE));"""
    assert run_tool(tmp_path, script, program, record)[0] == expected
    forced = force_wireit({"PATH": os.environ["PATH"], "WIREIT_CACHE": "none"}, tmp_path)
    words = ["node", tmp_path / "node_modules" / script, record]
    assert subprocess.check_output(words, env=forced, text=True).strip() == expected


@pytest.mark.parametrize(
    ("folder", "is_forced"),
    [("node_modules/wireit", True), ("app/packages/a/.wireit", True), ("node_modules/nx", False)],
)
def test_only_a_project_with_wireit_gets_an_option_of_node(tmp_path, folder, is_forced):
    (tmp_path / "app").mkdir()
    (tmp_path / folder).mkdir(parents=True)
    options = force_wireit({"NODE_OPTIONS": "--own"}, tmp_path / "app")["NODE_OPTIONS"]
    assert ("wireit.cjs" in options, options.endswith("--own")) == (is_forced, True)
