"""What a command gets, from its words and its project's files. tests/java starts real JVMs."""

import argparse
import io
import zipfile
from pathlib import Path

import pytest

from spanproof.cli import dev_installing
from spanproof.serve.dev.java import compiling, fetching
from spanproof.serve.dev.java.launching import Jars, add_agent
from spanproof.serve.dev.java.sources import Roots, find_roots
from spanproof.serve.dev.programs import identify_program
from spanproof.serve.dev.setups.java import Tracing, find_tracing

BRIDGE = "<artifactId>micrometer-tracing-bridge-otel</artifactId>"
OWN_AGENT = "-javaagent:/opt/opentelemetry-javaagent.jar"
OFF = "OTEL_INSTRUMENTATION_SPANPROOF_ENABLED"
NO_MEMORY = (
    "-Dorg.gradle.daemon=false -Dorg.gradle.configuration-cache=false "
    "-Dorg.gradle.isolated-projects=false -Dorg.gradle.unsafe.isolated-projects=false"
)
SOURCE = {"src/main/java/shop/Shop.java": "package shop;"}


@pytest.fixture(autouse=True)
def _isolate(tmp_path, monkeypatch):
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for name in ("JAVA_TOOL_OPTIONS", "JAVA_HOME", OFF):
        monkeypatch.delenv(name, raising=False)


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)


def pack(name, *entries):
    with zipfile.ZipFile(name, "w") as jar:
        for entry in entries:
            jar.writestr(entry, "")


@pytest.mark.parametrize(
    ("files", "tracing"),
    [
        ({"pom.xml": "<project/>"}, Tracing.NONE),
        ({"web/pom.xml": BRIDGE}, Tracing.SDK),
        ({"pom.xml": "<artifactId>micrometer-tracing</artifactId>"}, Tracing.NONE),
        ({"pom.xml": f"<profiles>\n{BRIDGE}\n</profiles>"}, Tracing.NONE),
        ({"pom.xml": f"<profiles></profiles>{BRIDGE}<profiles></profiles>"}, Tracing.SDK),
        ({"pom.xml": f"<!--\n{BRIDGE} -->"}, Tracing.NONE),
        ({"pom.xml": f"<dependencyManagement>{BRIDGE}</dependencyManagement>"}, Tracing.NONE),
        ({"build.gradle": "  // implementation 'x:micrometer-tracing-bridge-brave'"}, Tracing.NONE),
        ({"build.gradle": "// x\nimplementation 'x:micrometer-tracing-bridge-brave'"}, Tracing.SDK),
        ({"pom.xml": "<artifactId>quarkus-opentelemetry</artifactId>"}, Tracing.SDK),
        ({"pom.xml": f"<jvmArguments>{OWN_AGENT}</jvmArguments>{BRIDGE}"}, Tracing.AGENT_OF_BUILD),
        ({"pom.xml": "<argLine>-javaagent:/hotel/weaver.jar</argLine>"}, Tracing.NONE),
        ({"pom.xml": f"<!-- {OWN_AGENT} -->"}, Tracing.NONE),
        ({"pom.xml": f"{OWN_AGENT} quarkus-opentelemetry"}, Tracing.SDK),
        ({"pom.xml": "<argLine>-javaagent:mockito.jar</argLine>"}, Tracing.NONE),
    ],
)
def test_the_build_files_show_the_applications_own_tracing(files, tracing):
    write(files)
    assert find_tracing(["mvn", "test"], Path.cwd(), {}) is tracing


def test_an_agent_is_known_by_its_name_or_its_contents():
    pack("agent.jar", "io/opentelemetry/javaagent/OpenTelemetryAgent.class")
    pack("coverage.jar", "org/jacoco/Agent.class")
    found = {
        name: find_tracing(["java", f"-javaagent:{name}.jar=a", "Main"], Path.cwd(), {})
        for name in ("agent", "coverage", "absent")
    }
    assert found == {"agent": Tracing.AGENT, "coverage": Tracing.NONE, "absent": Tracing.NONE}
    assert find_tracing(["mvn"], Path.cwd(), {"JAVA_TOOL_OPTIONS": OWN_AGENT}) is Tracing.AGENT
    assert find_tracing(["mvn"], Path.cwd(), {"JAVA_OPTS": OWN_AGENT}) is Tracing.AGENT_OF_BUILD


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def provide(monkeypatch):
    """Return what a command gets, as the names of the jars."""
    monkeypatch.setattr(fetching, "fetch_agent", lambda *_where: Path("agent"))
    monkeypatch.setattr(compiling, "build_starter", lambda _cache: Path("starter"))
    monkeypatch.setattr(compiling, "build_extension", lambda _cache, _agent: Path("extension"))

    def provide(command, files=(), *, install=False):
        write({"pom.xml": "", **SOURCE, **dict(files)})
        args = argparse.Namespace(
            command=command.split(), install=install, races=False, quiet=False
        )
        program = identify_program(args.command, Path.cwd())
        jars = dev_installing.provide_java(args, program)
        return jars and " ".join(str(jar) for jar in jars[2:] if jar)

    return provide


@pytest.mark.parametrize(
    ("command", "files", "install", "jars"),
    [
        ("mvn test", {}, True, "agent starter extension"),
        ("mvn test", {}, False, None),
        ("mvn test", {"pom.xml": BRIDGE}, True, None),
        (f"java {OWN_AGENT} Main", {}, True, "starter"),
        (f"java {OWN_AGENT} -Dotel.instrumentation.spanproof.enabled=false Main", {}, True, None),
        (f"env {OFF}=false mvn test", {}, True, "agent starter"),
        ("mvn test", {"pom.xml": OWN_AGENT}, False, "starter"),
        ("mvn test", {"pom.xml": OWN_AGENT}, True, "agent starter extension"),
        ("sh start.sh", {}, True, "agent starter extension"),
        ("sh start.sh", {"package.json": "{}"}, True, None),
        ("python app.py", {}, True, None),
    ],
)
def test_what_a_command_gets(provide, command, files, install, jars):
    assert provide(command, files, install=install) == jars


@pytest.mark.parametrize(
    ("command", "jars"), [("./gradlew bootRun", "agent starter extension"), ("sh start.sh", None)]
)
def test_an_agent_in_the_cache_needs_no_new_consent_unless_for_a_script(
    provide, monkeypatch, command, jars
):
    monkeypatch.setattr(fetching, "find_agent", lambda _cache: Path("agent"))
    assert provide(command) == jars


@pytest.mark.parametrize(("answer", "jars"), [("y\n", "agent starter extension"), ("\n", None)])
def test_a_terminal_is_asked_before_the_download(provide, monkeypatch, answer, jars):
    monkeypatch.setattr("sys.stdin", Terminal(answer))
    monkeypatch.setattr("sys.stderr", said := Terminal())
    assert provide("mvn test") == jars
    assert said.getvalue().endswith("Your project stays as is.\nInstall it? [y/N] ")


@pytest.mark.parametrize(
    ("failing", "command", "jars"),
    [
        ("build_starter", "mvn test", "agent"),
        ("build_extension", "mvn test", "agent starter"),
        ("build_starter", f"java {OWN_AGENT} Main", None),
    ],
)
def test_without_the_extension_the_agent_runs_alone(
    provide, monkeypatch, capsys, failing, command, jars
):
    def fail(*_arguments):
        raise compiling.CompileError("there is no javac")

    monkeypatch.setattr(compiling, failing, fail)
    assert provide(command, install=True) == jars
    assert "there is no javac, so the agent runs alone" in capsys.readouterr().err


def test_a_missing_compiler_leaves_nothing_in_the_cache(monkeypatch):
    monkeypatch.setenv("PATH", "")
    with pytest.raises(compiling.CompileError, match="no javac"):
        compiling.build_starter(Path("cache"))
    assert [*Path("cache").iterdir()] == []


def test_install_means_the_agent_and_not_the_packages_of_node(monkeypatch):
    monkeypatch.setattr(dev_installing.node, "install_packages", lambda: Path("packages"))
    found = {}
    for command in ("mvn", "npm"):
        args = argparse.Namespace(command=[command], install=True, races=False)
        found[command] = dev_installing.provide_packages(
            args, identify_program([command], Path.cwd())
        )
    assert found == {"mvn": None, "npm": Path("packages")}


def test_the_users_own_settings_stay_and_come_last():
    own = {"JAVA_TOOL_OPTIONS": "-Xmx1g", "GRADLE_OPTS": "-Da=b", "OTEL_BSP_MAX_QUEUE_SIZE": "9"}
    jars = Jars(Path("cache"), Roots([Path("a"), Path("b")], []), Path("agent"), Path("my starter"))
    changed = add_agent(own | {"SPANPROOF_JAVA_TESTS": "of another dev"}, jars)
    assert changed["JAVA_TOOL_OPTIONS"] == '"-javaagent:my starter" -Xmx1g'
    assert changed["GRADLE_OPTS"] == f"{NO_MEMORY} -Da=b"
    assert (changed["OTEL_BSP_MAX_QUEUE_SIZE"], changed["SPANPROOF_JAVA_SOURCES"]) == ("9", "a\nb")
    assert changed["OTEL_RESOURCE_PROVIDERS_AWS_ENABLED"] == "false"
    assert changed["OTEL_INSTRUMENTATION_HIBERNATE_ENABLED"] == "true"
    assert changed.keys().isdisjoint({"MAVEN_OPTS", "SPANPROOF_JAVA_TESTS"})
    assert add_agent(own, None) == own


def test_without_the_starter_the_build_tools_are_told_to_ignore_the_agent():
    changed = add_agent({}, Jars(Path("cache"), Roots([], []), Path("agent")))
    assert changed["JAVA_TOOL_OPTIONS"] == '"-javaagent:agent"'
    assert all("otel.javaagent.enabled=false" in changed[f"{t}_OPTS"] for t in ("MAVEN", "GRADLE"))


def test_the_sources_of_all_modules_are_found_in_any_layout():
    package = "/* A license. */\npackage org.shop;\n"
    write({
        "pom.xml": "", "web/pom.xml": "", "web/Stray.java": "package elsewhere;",
        "web/src/main/java/org/shop/Web.java": package,
        "web/src/test/java/org/shop/WebTest.java": package,
        "web/src/integrationTest/kotlin/Web.kt": "",
        "web/target/generated-sources/org/shop/Mapper.java": package,
        "old/source/org/shop/Old.java": package,
        "old/test/org/shop/OldTest.java": package,
    })  # fmt: skip
    main, tests = (
        [str(one.relative_to(Path.cwd())) for one in roots]
        for roots in find_roots(Path.cwd() / "web")
    )
    assert main == ["old/source", "web/src/main/java"]
    assert tests == ["old/test", "web/src/integrationTest/kotlin", "web/src/test/java"]


def test_a_file_without_a_package_does_not_hide_the_folders_beside_it():
    write({"Build.java": "class Build {}", **SOURCE})
    assert find_roots(Path.cwd()).main == [Path.cwd(), Path.cwd() / "src/main/java"]
