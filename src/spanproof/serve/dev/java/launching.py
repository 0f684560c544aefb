"""Decides whether a command gets Java's agent, and makes the environment that adds it.

JAVA_TOOL_OPTIONS is the one way into the JVMs that Maven and Gradle start without a change to the
build. It names only the starter, which decides again in each JVM (probe/java/starter).

Sources: JVM Tool Interface, "JAVA_TOOL_OPTIONS"; Gradle's user manual, "Gradle Daemon";
OpenTelemetry's documentation, "Java agent, Configuration".
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.serve.dev.java import compiling
from spanproof.serve.dev.java.sources import Roots
from spanproof.serve.dev.programs import Program
from spanproof.serve.dev.setups.java import Tracing

_DEFAULTS: Final = {
    # They would ask the network for the machine's name in a cloud.
    **{f"OTEL_RESOURCE_PROVIDERS_{cloud}_ENABLED": "false" for cloud in ("AWS", "AZURE", "GCP")},
    "OTEL_BSP_MAX_QUEUE_SIZE": "200000",  # beyond 2,048, a long loop would lose spans unnoticed
    # Its spans show saves and commits. The agent 3.0, and its preview, switch them off by default.
    "OTEL_INSTRUMENTATION_HIBERNATE_ENABLED": "true",
}
# A daemon would keep these variables, and an older one would start the application outside `dev`.
# The configuration cache would keep them too, for the runs without `dev`. Isolated projects, which
# have two spellings, refuse to start without that cache.
_OF_GRADLE: Final = " ".join(
    f"-Dorg.gradle.{name}=false"
    for name in ("daemon", "configuration-cache", "isolated-projects", "unsafe.isolated-projects")
)
_UNTRACED: Final = "-Dotel.javaagent.enabled=false"


class Need(Enum):
    NOTHING = auto()
    EXTENSION = auto()  # it has its own agent
    AGENT = auto()  # and the extension


class Jars(NamedTuple):
    """What `dev` has for the command. Without the `starter`, there is no extension."""

    cache: Path
    roots: Roots
    agent: Path | None = None
    starter: Path | None = None
    extension: Path | None = None  # for that agent


def is_java(program: Program, *, has_consent: bool) -> bool:
    """A script or `make` may start anything, so it gets the agent only with `--install`."""
    if program.language != "Java":
        return False
    if program.is_named:
        return True
    return has_consent and not (program.project / "package.json").exists()  # or that is for Node


def choose_need(tracing: Tracing, *, is_extension_off: bool, has_consent: bool) -> Need:
    if tracing is Tracing.SDK:  # with the agent, each request would have two spans
        return Need.NOTHING
    if tracing is Tracing.NONE:
        return Need.AGENT
    if tracing is Tracing.AGENT_OF_BUILD and has_consent:  # a JVM that has its own still keeps that
        return Need.AGENT
    return Need.NOTHING if is_extension_off else Need.EXTENSION


def add_agent(environment: Mapping[str, str], jars: Jars | None) -> dict[str, str]:
    """Return a copy in which Java loads these, before the user's own options."""
    changed = {k: v for k, v in environment.items() if not k.startswith("SPANPROOF_JAVA_")}
    if not jars or not (first := jars.starter or jars.agent):
        return changed
    options = {"JAVA_TOOL_OPTIONS": f'"-javaagent:{first}"', "GRADLE_OPTS": _OF_GRADLE}
    if not jars.starter:
        options |= {"MAVEN_OPTS": _UNTRACED, "GRADLE_OPTS": f"{_OF_GRADLE} {_UNTRACED}"}
    for name, option in options.items():
        changed[name] = f"{option} {environment.get(name, '')}".rstrip()
    settings: dict[str, Sequence[object]] = {
        "SPANPROOF_JAVA_AGENT": [jars.agent],
        "SPANPROOF_JAVA_EXTENSION": [jars.extension],
        "SPANPROOF_JAVA_COMPILER": [sys.executable, "-I", "-S", compiling.__file__, jars.cache],
        "SPANPROOF_JAVA_SOURCES": jars.roots.main,
        "SPANPROOF_JAVA_TESTS": jars.roots.tests,
    }
    lines = {name: "\n".join(map(str, words)) for name, words in settings.items() if any(words)}
    return {**_DEFAULTS, **changed, **lines}
