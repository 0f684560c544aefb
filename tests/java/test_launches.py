"""What a JVM gets where something is missing or switched off, or where it traces itself."""

import os
import shutil
import zipfile

import pytest
from tests.java.runs import Run, read_place, read_statement
from tests.java.shops import Shop, require

pytestmark = pytest.mark.extended

OFF = "otel.instrumentation.spanproof.enabled=false"


@pytest.fixture(scope="module")
def shop(packaged):
    return packaged(3)


@pytest.fixture(scope="module")
def census(shop, tmp_path_factory):
    """The arguments of `java` for the shop's smallest program."""
    with zipfile.ZipFile(shop.folder / "web/target/shop.jar") as jar:
        (name,) = (name for name in jar.namelist() if "/h2-" in name)
        h2 = jar.extract(name, tmp_path_factory.mktemp("h2"))
    return "-cp", f"stock/target/classes{os.pathsep}{h2}", "example.stock.Census"


def list_places(run):
    return [read_place(span) for span in run.spans if read_statement(span)]


def offer_only_java(folder):
    """Return the variables of a machine that has neither a compiler nor a build tool."""
    (program := folder / "bin/java").parent.mkdir()
    program.write_text(f'#!/bin/sh\nexec "{require("JDK17")}/bin/java" "$@"\n')
    program.chmod(0o755)
    return {"PATH": str(program.parent), "JAVA_HOME": ""}


def test_an_empty_cache_needs_consent_once_and_then_no_tool_at_all(shop, census, tmp_path):
    cache, place = tmp_path / "cache", shop.find("load: census")
    unasked = Run(shop, tmp_path / "unasked", cache).complete("--", "java", *census)
    assert (unasked.status, unasked.list_jvms()) == (3, ["shop"])
    assert "spanproof dev --install" in unasked.text

    first = Run(shop, tmp_path / "first", cache).complete("--install", "--", "java", *census)
    assert (list_places(first), first.changed) == ([place], [])

    files = {path: path.stat().st_mtime_ns for path in cache.rglob("*")}
    later = Run(shop, tmp_path / "later", cache, **offer_only_java(tmp_path))
    assert list_places(later.complete("--", "java", *census)) == [place]
    assert {path: path.stat().st_mtime_ns for path in cache.rglob("*")} == files


def test_without_a_compiler_the_agent_runs_alone_and_a_sentence_says_so(
    shop, census, full_cache, tmp_path
):
    compiled = shutil.ignore_patterns("starter-*", "extension-*")
    cache = shutil.copytree(full_cache, tmp_path / "cache", ignore=compiled)
    run = Run(shop, tmp_path, cache, **offer_only_java(tmp_path)).complete("--", "java", *census)
    assert (run.list_jvms(), list_places(run)) == (["shop agent"], [(None, 0)])
    (sentence,) = (line for line in run.text.splitlines() if "javac" in line)
    assert "no line" in sentence


@pytest.mark.parametrize("switch", ["none", "property", "variable"])
def test_an_agent_of_the_users_gets_the_extension_unless_that_is_switched_off(
    shop, census, older_agent, full_cache, tmp_path, switch
):
    variables = {"OTEL_INSTRUMENTATION_SPANPROOF_ENABLED": "false"} if switch == "variable" else {}
    options = [f"-javaagent:{older_agent}", *([f"-D{OFF}"] if switch == "property" else [])]
    run = Run(shop, tmp_path, full_cache, **variables).complete("--", "java", *options, *census)
    if switch == "none":
        assert list_places(run) == [shop.find("load: census")]
    else:
        assert (run.list_jvms(), list_places(run)) == (["shop agent"], [(None, 0)])


def test_an_application_with_micrometer_gets_no_agent_and_its_own_spans_arrive(
    full_cache, tmp_path
):
    shop = Shop(tmp_path, 3)
    settings = (
        "management.otlp.tracing.endpoint=${OTEL_EXPORTER_OTLP_ENDPOINT}/v1/traces\n"
        "management.tracing.sampling.probability=1\n"
    )
    shop.edit("web/src/main/resources/application.properties", "server.", f"{settings}server.")
    # In a profile, only the JVM sees the library. In the jar that this builds, `dev` does.
    maven = "mvn", "-B", "-q", "-Pmicrometer", "-Dmaven.test.skip", "package", "spring-boot:run"
    for command, jvms in (
        (maven, ["maven", "shop"]),
        (("java", "-jar", "web/target/shop.jar"), ["shop"]),
    ):
        run = Run(shop, tmp_path / command[0], full_cache)
        with run.serving("--", *command) as terminal:
            assert terminal.request("/jdbc")[0] == 200
        assert run.list_jvms() == jvms
        assert "tracing of its own" in run.text
        assert [span["name"] for span in run.spans] == ["http get /jdbc"]
