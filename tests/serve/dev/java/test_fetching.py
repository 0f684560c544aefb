"""Fetching the agent, with scripts in place of Maven and Gradle. tests/java runs the real ones."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from spanproof.errors import UsageError
from spanproof.serve.dev.java import fetching
from spanproof.serve.dev.java.fetching import VERSION, describe_fetch, fetch_agent, find_agent

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(os.name != "posix", reason="the tools are shell scripts"),
]
JAR = f"opentelemetry-javaagent-{VERSION}.jar"
DELIVER = f"mkdir -p fetched target .gradle; printf agent >fetched/{JAR}"
RECORDER = """import json, os, pathlib, sys
files = {str(p): p.read_text() for p in pathlib.Path().rglob("*") if p.is_file()}
call = dict(tool=sys.argv[2], words=sys.argv[3:], files=files, args=os.getenv("MAVEN_ARGS"))
pathlib.Path(sys.argv[1]).write_text(json.dumps(call))
"""


class Machine:
    def __init__(self, folder):
        self.folder, self.project, self.cache = folder, folder / "project", folder / "cache/java"
        self.project.mkdir()
        self.write("record.py", RECORDER)

    def write(self, name, text=""):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def add_tool(self, name, script=DELIVER):
        record = f"'{sys.executable}' -IS '{self.folder}/record.py' '{self.folder}/call' {name}"
        path = self.write(name, f'#!/bin/sh\n{record} "$@"\n{script}\n')
        path.chmod(0o755)
        return path

    def fetch(self, command):
        assert fetch_agent(command.split(), self.project, self.cache) == self.cache / JAR
        assert self.list_cache() == [JAR]
        assert (self.cache / JAR).read_text() == "agent"
        return json.loads((self.folder / "call").read_text())

    def fail(self, command):
        with pytest.raises(UsageError) as caught:
            fetch_agent(command.split(), self.project, self.cache)
        assert self.list_cache() == []
        return caught.value

    def list_cache(self):
        return [path.name for path in self.cache.glob("*")]


@pytest.fixture
def machine(tmp_path, monkeypatch):
    (tmp_path / "bin").mkdir()
    for name in ("sh", "mkdir", "cat"):
        (tmp_path / "bin" / name).symlink_to(shutil.which(name))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.delenv("MAVEN_ARGS", raising=False)
    monkeypatch.setattr(fetching, "_SHA256", hashlib.sha256(b"agent").hexdigest())
    return Machine(tmp_path.resolve())


def test_only_a_jar_with_the_pinned_hash_is_found_and_another_is_replaced(machine):
    assert find_agent(machine.cache) is None
    machine.write(f"cache/java/{JAR}", "agen")
    assert find_agent(machine.cache) is None
    machine.add_tool("bin/mvn")
    machine.fetch("mvn")
    assert find_agent(machine.cache) == machine.cache / JAR


def test_a_full_cache_needs_no_tool(machine):
    jar = machine.write(f"cache/java/{JAR}", "agent")
    assert fetch_agent(["mvn"], machine.project, machine.cache) == jar


@pytest.mark.extended
@pytest.mark.parametrize(
    ("command", "files", "chosen"),
    [
        ("mvn test", "project/mvnw bin/mvn", "bin/mvn"),
        ("gradle test", "project/mvnw bin/mvn bin/gradle", "bin/gradle"),
        ("./mvnw test", "project/mvnw bin/mvn", "project/mvnw"),
        ("./gradlew test", "project/mvnw project/gradlew", "project/gradlew"),
        ("../opt/mvn test", "opt/mvn bin/mvn", "opt/mvn"),
        ("../d/bin/mvnd test", "d/bin/mvnd d/mvn/bin/mvn bin/mvn", "d/mvn/bin/mvn"),
        ("mvnd test", "bin/mvnd bin/mvn", "bin/mvn"),
        ("java -jar a.jar", "project/gradlew bin/mvn", "project/gradlew"),
        ("java -jar a.jar", ".git gradlew bin/mvn", "gradlew"),
        ("java -jar a.jar", "gradlew bin/mvn", "bin/mvn"),  # outside of the repository
        ("./start.sh", "bin/gradle bin/mvn", "bin/mvn"),
        ("./start.sh", "project/build.gradle.kts bin/gradle bin/mvn", "bin/gradle"),
        ("./start.sh", "project/build.gradle bin/mvn", "bin/mvn"),
    ],
)
def test_the_commands_own_tool_comes_first_and_then_the_projects(machine, command, files, chosen):
    for name in files.split():
        machine.add_tool(name)
    name = "Gradle" if "gradle" in chosen else "Maven"
    assert describe_fetch(command.split(), machine.project, machine.cache) == (
        f"{name} will fetch OpenTelemetry's Java agent 2.34.0 (about 27 MB) into {machine.cache}."
    )
    assert machine.fetch(command)["tool"] == chosen


@pytest.mark.parametrize(
    ("tool", "option"), [("gradle", "--no-daemon"), ("mvnd", "-Dmvnd.idleTimeout=1s")]
)
def test_no_daemon_stays(machine, tool, option):
    machine.add_tool(f"bin/{tool}")
    words = machine.fetch(f"{tool} --daemon test")["words"]
    assert option in words
    assert "--daemon" not in words


def test_a_wrapper_that_is_not_executable_runs_and_downloads_nothing_into_the_project(machine):
    machine.write("project/.mvn/wrapper/maven-wrapper.properties", "distributionUrl=x")
    script = f'{DELIVER}; echo >"${{0%/*}}/.mvn/wrapper/maven-wrapper.jar"'
    machine.add_tool("project/mvnw", script).chmod(0o644)
    before = sorted(machine.project.rglob("*"))
    files = machine.fetch("sh mvnw test")["files"]
    assert files[".mvn/wrapper/maven-wrapper.properties"] == "distributionUrl=x"
    assert sorted(machine.project.rglob("*")) == before


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("mvn -s a.xml -pl web -am test", "--settings={}/a.xml"),
        ("mvn -sa.xml -gs /b.xml", "--settings={}/a.xml --global-settings=/b.xml"),
        ("mvn --settings=a.xml -o -f web -gt t.xml", "--settings={}/a.xml --offline"),
        ("mvn -P work -Da=1 -D b=2=3 --define a=4", "-Pwork -Da=4 -Db=2=3"),
        ("gradle -I a -Ib -s test --tests X", "--init-script={0}/a --init-script={0}/b"),
        ("gradle -g /h -Puser=me --offline -x jar", "--gradle-user-home=/h -Puser=me --offline"),
        ("java -Da=1 -s a.xml", ""),
    ],
)
def test_only_options_that_lead_to_a_repository_are_passed_on(machine, command, expected):
    machine.add_tool("bin/mvn")
    machine.add_tool("bin/gradle")
    words = machine.fetch(command)["words"]
    passed = words[:-4] if command.startswith("gradle") else words[3:-3]
    assert passed == expected.format(machine.project).split()


def test_maven_gets_the_settings_at_the_top_of_the_build(machine, monkeypatch):
    machine.add_tool("bin/mvn")
    machine.write(".mvn/jvm.config", "-Dhttps.proxyHost=localhost")
    config = "# -o\n-pl web\n-gs\n${session.rootDirectory}/all.xml\n-s old.xml\n"
    machine.write(".mvn/maven.config", config)
    monkeypatch.setenv("MAVEN_ARGS", "-Pwork,!home verify")
    call = machine.fetch("mvn -s new.xml")
    assert call["words"][3:-3] == [
        f"--global-settings={machine.folder}/all.xml",
        f"--settings={machine.project}/new.xml",
        "-Pwork,!home",
    ]
    assert call["args"] is None
    assert call["files"][".mvn/jvm.config"] == "-Dhttps.proxyHost=localhost"
    assert ".mvn/maven.config" not in call["files"]
    assert "<id>work</id>" in call["files"]["pom.xml"]
    assert (machine.folder / ".mvn/maven.config").read_text() == config


def test_gradle_gets_the_properties_at_the_top_of_the_build(machine):
    machine.add_tool("bin/gradle")
    machine.write("settings.gradle.kts", "broken {")
    machine.write("gradle.properties", "user=me")
    assert machine.fetch("gradle test")["files"]["gradle.properties"] == "user=me"


def test_the_tools_output_shows_only_if_it_fails(machine, capfd):
    machine.add_tool("bin/mvn", f"{DELIVER}; echo no route; echo to the mirror >&2; exit 3")
    error = machine.fail("mvn")
    assert error.message.endswith("Maven ended with status 3")
    assert str(machine.cache / JAR) in error.hint
    assert capfd.readouterr() == ("", "no route\nto the mirror\n")
    machine.add_tool("bin/mvn", f"{DELIVER}; echo fine; echo fine >&2")
    machine.fetch("mvn")
    assert capfd.readouterr() == ("", "")


@pytest.mark.parametrize(
    ("script", "cause"),
    [("true", "did not deliver it"), (f"{DELIVER}; echo >>fetched/{JAR}", "has the SHA-256")],
)
def test_a_missing_or_wrong_jar_is_refused(machine, script, cause):
    machine.add_tool("bin/gradle", script)
    assert cause in machine.fail("gradle").message


def test_a_missing_or_broken_tool_is_named(machine):
    assert "no mvn or gradle" in machine.fail("java -jar a.jar").message
    assert describe_fetch(["java"], machine.project, machine.cache).startswith("Maven or Gradle")
    machine.write("bin/mvn", "#!/no/shell\n").chmod(0o755)
    assert "bin/mvn does not start" in machine.fail("mvn").message


def test_a_cache_that_cannot_be_written_is_named_before_the_tool_runs(machine):
    machine.add_tool("bin/mvn")
    machine.write("cache")
    assert "XDG_CACHE_HOME" in machine.fail("mvn").hint
    assert not (machine.folder / "call").exists()


def test_an_interrupt_leaves_nothing(machine, monkeypatch):
    def interrupt(_command, cwd, **_options):
        Path(cwd, "fetched").mkdir()
        Path(cwd, "fetched", JAR).write_text("ag")
        raise KeyboardInterrupt

    machine.add_tool("bin/mvn")
    monkeypatch.setattr(subprocess, "run", interrupt)
    with pytest.raises(KeyboardInterrupt):
        fetch_agent(["mvn"], machine.project, machine.cache)
    assert machine.list_cache() == []


def test_two_fetches_at_once_both_succeed(machine):
    os.mkfifo(meeting := machine.folder / "meeting")  # neither tool ends before both have begun
    machine.add_tool("bin/mvn", f"{DELIVER}; echo >'{meeting}'")
    machine.add_tool("bin/gradle", f"{DELIVER}; cat '{meeting}'")
    with ThreadPoolExecutor() as pool:
        tools = ["mvn"], ["gradle"]
        jars = [*pool.map(lambda tool: fetch_agent(tool, machine.project, machine.cache), tools)]
    assert jars == [find_agent(machine.cache)] * 2
    assert machine.list_cache() == [JAR]
