"""How a Java application is traced, and what it lacks: the agent, or a setting of Spring Boot.

Source: Spring Boot 3.5.16 and 4.0.10, `OtlpTracingConfigurations` and `TracingProperties`; 4.1.3,
`OpenTelemetryEnvironmentVariableEnvironmentPostProcessor`, which reads the OTEL_* variables.
"""

from __future__ import annotations

import re
import zipfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from enum import Enum, auto
from pathlib import Path
from typing import Final

from spanproof.serve.dev.setups.project import NO_SPANS, Lack, ProjectFiles

_NO_AGENT: Final = Lack(
    "the command has no agent that exports them",
    "run `spanproof dev --install -- …`; the application needs a JVM of its own, unlike under "
    "`exec:java` or forkCount=0, and a script must keep JAVA_TOOL_OPTIONS",
    is_certain=True,
)
# Only scripts read the last one.
_OPTIONS: Final = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "JAVA_OPTS")
_BUILD_FILES: Final = ("pom.xml", "*.gradle", "*.gradle.kts", "libs.versions.toml")
_AGENT: Final = r"(?i)-javaagent:[^\s<]*?(?:opentelemetry|(?<![a-z])otel)|opentelemetry-javaagent"
_AGENT_CLASS: Final = "io/opentelemetry/javaagent/OpenTelemetryAgent.class"
_EXTENSION_OFF: Final = r"(?i)otel.instrumentation.spanproof.enabled=false\b"  # or with underscores
# A build that has these may not use them. The starter sees the real libraries of a JVM.
_UNUSED: Final = r"(?s:<(profiles|dependencyManagement|exclusions)>.*?</\1>)"
_COMMENT: Final = r"(?s:<!--.*?-->)|(?m:^[ \t]*+//.*)"
_OF_SPRING: Final = r"micrometer-tracing-bridge|spring-boot-starter-opentelemetry"
_OTHER_SDK: Final = r"opentelemetry-(?:spring-boot-starter|exporter-otlp)|quarkus-opentelemetry"
# In a jar's libraries, Maven's parent or BOM, and Gradle's plugin.
_BOOT_VERSION: Final = (
    r"(?:/spring-boot-|spring-boot-(?:starter-parent|dependencies)</artifactId>\s*<version>"
    r"|spring-boot-gradle-plugin:|org\.springframework\.boot[\"')\s]+version\s*[\"'])(\d)\.(\d+)"
)
_ENDPOINT_3: Final = "management.otlp.tracing.endpoint"
_ENDPOINT_4: Final = "management.opentelemetry.tracing.export.otlp.endpoint"
_SAMPLING: Final = "management.tracing.sampling.probability"
_ADDRESS: Final = "OTEL_EXPORTER_OTLP_ENDPOINT"
_ENDPOINT: Final = f"${{{_ADDRESS}:http://localhost:4318}}/v1/traces"  # it starts without `dev` too


class Tracing(Enum):
    """What the application has without `dev`."""

    NONE = auto()
    AGENT = auto()  # in the command or the environment
    AGENT_OF_BUILD = auto()  # which may be only for its image or its production profile
    SDK = auto()  # Spring Boot's own tracing, Quarkus's, or OpenTelemetry's


def find_tracing(words: Sequence[str], project: Path, environment: Mapping[str, str]) -> Tracing:
    options = _list_options(words, environment)
    build = re.sub(_COMMENT, "", _read_build(ProjectFiles(project), words, project))
    used = re.sub(_UNUSED, "", build)
    if _has_agent(options[:-1], project):
        return Tracing.AGENT
    if "quarkus-opentelemetry" in used:  # which the starter cannot see
        return Tracing.SDK
    if re.search(_AGENT, build) or _has_agent(options[-1:], project):
        return Tracing.AGENT_OF_BUILD
    has_sdk = re.search(f"{_OF_SPRING}|{_OTHER_SDK}", used)
    return Tracing.SDK if has_sdk else Tracing.NONE


def is_extension_off(words: Sequence[str], environment: Mapping[str, str]) -> bool:
    variables = (f"{name}={value}" for name, value in environment.items())
    return any(re.search(_EXTENSION_OFF, text) for text in (*words, *variables))


def _list_options(words: Sequence[str], environment: Mapping[str, str]) -> list[str]:
    return [*words, *(environment.get(name, "") for name in _OPTIONS)]


def _read_build(files: ProjectFiles, words: Sequence[str], project: Path) -> str:
    """A jar that the command names says more than the build files, which may have changed since."""
    return _list_libraries(words, project) or files.read(*_BUILD_FILES)


def _has_agent(options: Sequence[str], project: Path) -> bool:
    paths = re.findall(r"-javaagent:([^\s=\"']+)", " ".join(options))
    is_named = re.search(_AGENT, "\n".join(options))
    return bool(is_named) or any(_AGENT_CLASS in _list_entries(project / path) for path in paths)


def find_lack(
    files: ProjectFiles, words: Sequence[str], project: Path, environment: Mapping[str, str]
) -> Lack:
    options, build = _list_options(words, environment), _read_build(files, words, project)
    if _has_agent(options, project):
        return Lack("the agent sent none", "use the application while it runs")
    if re.search(_AGENT, build):
        remedy = "use the application while it runs; if it starts without the agent, add --install"
        return Lack("the agent of the build sent none", remedy)
    has_profile = any(word.startswith("-P") for word in words)
    used = build if has_profile else re.sub(f"{_UNUSED}|{_COMMENT}", "", build)
    if re.search(_OF_SPRING, used) and "opentelemetry-spring-boot-starter" not in build:
        settings = _read_settings(files, options)
        return _find_spring_lack(build, settings)
    if re.search(_OTHER_SDK, used):
        return NO_SPANS
    return _NO_AGENT._replace(is_certain=not any("-javaagent" in one for one in options))


def _find_spring_lack(build: str, settings: Mapping[str, str]) -> Lack:
    if not re.search("opentelemetry-exporter-otlp|spring-boot-starter-opentelemetry", build):
        remedy = "add micrometer-tracing-bridge-otel and opentelemetry-exporter-otlp, or the agent"
        return Lack("Spring Boot's own tracing has no OTLP exporter", remedy, is_certain=True)
    names = _list_endpoint_names(build)
    if names and not any(_ADDRESS in settings.get(name, "") for name in names):
        name = names[0] if len(names) == 1 else f"{_ENDPOINT_3} (in Spring Boot 4, {_ENDPOINT_4})"
        has_other = any(one in settings for one in names)
        return Lack(
            f"Spring Boot's own tracing {'sends elsewhere by' if has_other else 'lacks'} {name}",
            f"in application.properties, set it to {_ENDPOINT}, and {_SAMPLING} to 1",
            is_certain=True,
        )
    if _SAMPLING not in settings:
        reason = "Spring Boot's own tracing records only one request in ten"
        return Lack(reason, f"set {_SAMPLING} to 1, and use the application while it runs")
    return NO_SPANS


def _list_endpoint_names(build: str) -> list[str]:
    """Return the properties of which one must have the address of `dev`."""
    if not (found := re.search(_BOOT_VERSION, build)):
        return [_ENDPOINT_3, _ENDPOINT_4]
    version = int(found[1]), int(found[2])
    if version >= (4, 1):
        return []  # it reads the variable by itself
    return [_ENDPOINT_4 if version >= (4, 0) else _ENDPOINT_3]


def _list_libraries(words: Sequence[str], project: Path) -> str:
    """Return the names of the jars inside those of the command, where Spring Boot packs them."""
    jars = (project / word for word in words if word.endswith((".jar", ".war")))
    return "\n".join(name for jar in jars for name in _list_entries(jar) if name.endswith(".jar"))


def _list_entries(path: Path) -> list[str]:
    with suppress(OSError, ValueError, NotImplementedError, zipfile.BadZipFile):
        if path.is_file():
            with zipfile.ZipFile(path) as jar:
                return jar.namelist()
    return []


def _read_settings(files: ProjectFiles, options: Sequence[str]) -> dict[str, str]:
    """Return the values of each property in all profiles, joined."""
    pairs = re.findall(r"(?:--|-D)([\w.]++)=(\S*)", " ".join(options))
    pairs += re.findall(
        r"(?m)^[ \t]*+([\w.]++)[ \t]*[=:](.*)", files.read("application*.properties")
    )
    above: list[
        tuple[int, str]
    ] = []  # the keys of YAML that enclose a line, with their indentation
    for indent, key, value in re.findall(
        r"(?m)^( *+)([\w.-]++):(.*)", files.read("application*.yml", "application*.yaml")
    ):
        above = [*(one for one in above if one[0] < len(indent)), (len(indent), key)]
        pairs.append((".".join(name for _indent, name in above), value))
    settings: dict[str, str] = {}
    for key, value in pairs:
        settings[key] = settings.get(key, "") + value
    return settings
