"""Finds the pinned agent in our cache, or fetches it with the user's own Maven or Gradle.

Their mirrors, proxies and credentials then apply. The tool runs a build of ours in a scratch
folder, which gets a copy of the project's settings. So the project's own build may be broken, and
none of its files changes. A repository that only its pom.xml or build.gradle names is not asked.

Sources: Maven's "Configuring Apache Maven" (`.mvn/`, MAVEN_ARGS) and `dependency:copy`; Gradle's
"Build Environment", "Initialization Scripts" and "Centralizing Repository Declarations"; mvnd's
`DaemonConnector`, whose native build refuses `mvnd.noDaemon`.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.guards.text import decode
from spanproof.serve.windows.commands import find_program, write_command_line

VERSION: Final = "2.34.0"
_SHA256: Final = "da44154cea128257779c8a782b9651fd7c0c6aa177cd3810f9a867ac8509555d"
_SIZE_MB: Final = 27
_ARTIFACT: Final = f"io.opentelemetry.javaagent:opentelemetry-javaagent:{VERSION}"
_JAR: Final = f"opentelemetry-javaagent-{VERSION}.jar"
_CANNOT: Final = f"cannot fetch OpenTelemetry's agent {VERSION}"
_N_LINES_SHOWN: Final = 40

_COPY: Final = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy"  # needs Maven 3.6.3
# Maven 4 fails if the command names a profile that nothing defines.
_POM: Final = """<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>spanproof</groupId><artifactId>agent</artifactId><version>1</version>
  <packaging>pom</packaging>
  <profiles>{profiles}</profiles>
</project>
"""
_GRADLE_SETTINGS: Final = """rootProject.name = 'agent'
gradle.ext.sharedRepositories = dependencyResolutionManagement.repositories
"""
# A repository of the project would hide those that an init script gives to the settings.
_GRADLE_BUILD: Final = f"""if (gradle.sharedRepositories.empty) repositories.mavenCentral()
configurations.create('agent')
dependencies.add('agent', '{_ARTIFACT}@jar')
tasks.register('fetchAgent', Copy) {{
    from configurations.agent
    into 'fetched'
}}
"""

# The user's options that decide how an artifact is reached: each spelling, and its usual one.
_MAVEN_OPTIONS: Final = {
    **dict.fromkeys(["-s", "--settings"], "--settings"),
    **dict.fromkeys(["-gs", "--global-settings"], "--global-settings"),
    **dict.fromkeys(["-P", "--activate-profiles"], "-P"),
    **dict.fromkeys(["-D", "--define"], "-D"),
    **dict.fromkeys(["-o", "--offline"], "--offline"),
}
_GRADLE_OPTIONS: Final = {
    **dict.fromkeys(["-I", "--init-script"], "--init-script"),
    **dict.fromkeys(["-g", "--gradle-user-home"], "--gradle-user-home"),
    **dict.fromkeys(["-P", "--project-prop"], "-P"),
    **dict.fromkeys(["-D", "--system-prop"], "-D"),
    "--offline": "--offline",
}
_ROOT_PROPERTY: Final = r"\$\{(?:maven\.multiModuleProjectDirectory|session\.rootDirectory)\}"


class _Tool(NamedTuple):
    """`words` are those that the user gives to this tool, if the command starts it."""

    program: Path
    words: Sequence[str] = ()

    @property
    def name(self) -> str:
        return "Gradle" if _name_program(self.program).startswith("gradle") else "Maven"


def find_agent(cache: Path) -> Path | None:
    """Return the pinned jar, if that folder has it with the pinned hash."""
    try:
        return cache / _JAR if _hash_file(cache / _JAR) == _SHA256 else None
    except OSError:
        return None


def describe_fetch(words: Sequence[str], project: Path, cache: Path) -> str:
    """Return one sentence that says what `fetch_agent` would do."""
    tool = _choose_tool(words, project.absolute())
    return (
        f"{tool.name if tool else 'Maven or Gradle'} will fetch OpenTelemetry's Java agent "
        f"{VERSION} (about {_SIZE_MB} MB) into {cache}."
    )


def fetch_agent(words: Sequence[str], project: Path, cache: Path) -> Path:
    """Return the pinned jar in the cache, where it is complete or absent at every moment."""
    if agent := find_agent(cache):
        return agent
    by_hand = f"or copy the jar of {_ARTIFACT} to {cache / _JAR}"
    if not (tool := _choose_tool(words, project.absolute())):
        message = f"{_CANNOT}: the project has no wrapper, and the PATH has no mvn or gradle"
        raise UsageError(message, f"install Maven or Gradle, {by_hand}")
    try:
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(
            prefix="fetching-", dir=cache.absolute(), ignore_cleanup_errors=True
        ) as scratch:
            _fetch_into(Path(scratch), tool, project.absolute(), by_hand).replace(cache / _JAR)
    except OSError as error:
        if not find_agent(cache):  # else another `dev` was faster
            message = f"{_CANNOT} into {cache}: {error.strerror or error}"
            raise UsageError(message, "set XDG_CACHE_HOME to another folder") from error
    return cache / _JAR


def _fetch_into(scratch: Path, tool: _Tool, project: Path, by_hand: str) -> Path:
    prepare = _prepare_gradle if tool.name == "Gradle" else _prepare_maven
    command = prepare(scratch, tool, project)
    if not os.access(command[0], os.X_OK):  # as a wrapper is that was committed on Windows
        command.insert(0, "sh")
    try:
        status = _run(command, scratch)
    except OSError as error:
        message = f"{_CANNOT}: {tool.program} does not start: {error.strerror or error}"
        raise UsageError(message, f"repair it, {by_hand}") from error
    jar = scratch / "fetched" / _JAR
    if status or not jar.is_file():
        lines = (scratch / "output").read_text("utf-8", "replace").splitlines(keepends=True)
        sys.stderr.writelines(lines[-_N_LINES_SHOWN:])
        cause = f"ended with status {status}" if status else "did not deliver it"
        remedy = f"check the network and what {tool.name} printed above, {by_hand}"
        raise UsageError(f"{_CANNOT}: {tool.name} {cause}", remedy)
    if (found := _hash_file(jar)) != _SHA256:
        message = f"{_CANNOT}: the jar from {tool.name} has the SHA-256 {found}, not {_SHA256}"
        remedy = f"delete it from {tool.name}'s own cache and check your mirror, {by_hand}"
        raise UsageError(message, remedy)
    return jar


def _run(command: Sequence[str], scratch: Path) -> int:
    # MAVEN_BASEDIR would lead back to the project. What matters of MAVEN_ARGS is in the command.
    environment = {k: v for k, v in os.environ.items() if k not in {"MAVEN_BASEDIR", "MAVEN_ARGS"}}
    with (scratch / "output").open("wb") as output:
        return subprocess.run(  # noqa: S603  # the user's own tool
            write_command_line(command, environment) if os.name == "nt" else command,
            cwd=scratch,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            check=False,
        ).returncode


def _choose_tool(words: Sequence[str], project: Path) -> _Tool | None:
    """Return the command's own tool, else the project's wrapper, else a tool on the PATH."""
    if words and _name_program(Path(words[0])) in {"mvn", "mvnw", "mvnd", "gradle", "gradlew"}:
        named = _find_named(words[0], project)
        if named and named.is_file():
            return _Tool(_avoid_daemon(named), words[1:])
    wrappers = ("mvnw.cmd", "gradlew.bat") if os.name == "nt" else ("mvnw", "gradlew")
    for folder in _list_own_folders(project):
        if wrapper := next(filter(Path.is_file, map(folder.joinpath, wrappers)), None):
            return _Tool(wrapper)
    uses_gradle = any(project.glob("*.gradle.kts")) or any(project.glob("?*.gradle"))
    names = ("gradle", "mvn", "mvnd") if uses_gradle else ("mvn", "mvnd", "gradle")
    program = next(filter(None, map(_find_on_path, names)), None)
    return _Tool(_avoid_daemon(program)) if program else None


def _find_named(word: str, project: Path) -> Path | None:
    if os.name == "nt":  # where ./mvnw stands for mvnw.cmd
        return find_program(word, os.environ.get("PATH", ""))
    return project / word if Path(word).name != word else _find_on_path(word)


def _list_own_folders(project: Path) -> list[Path]:
    """Return the folder and its parents within its repository. Others may be a stranger's."""
    folders = [project, *project.parents]
    top = next((nth for nth, folder in enumerate(folders) if (folder / ".git").exists()), 0)
    return folders[: top + 1]


def _avoid_daemon(program: Path) -> Path:
    """Return a plain Maven in place of mvnd, which comes with one."""
    if _name_program(program) != "mvnd":
        return program
    home = program.resolve().parent.parent
    bundled = (shutil.which("mvn", path=home / name) for name in ("mvn/bin", "libexec/mvn/bin"))
    return Path(next(filter(None, bundled), None) or _find_on_path("mvn") or program)


def _prepare_maven(scratch: Path, tool: _Tool, project: Path) -> list[str]:
    is_wrapper = _name_program(tool.program) == "mvnw"
    root = _find_root(tool.program.parent if is_wrapper else project, ".mvn")
    # An extension or a wrapper may write into this folder. Of maven.config, -pl would not fit.
    (scratch / ".mvn").mkdir()
    configured: list[str] = []
    if (root / ".mvn").is_dir():
        shutil.copytree(
            root / ".mvn", scratch / ".mvn", ignore_dangling_symlinks=True, dirs_exist_ok=True
        )
        (scratch / ".mvn").chmod(0o700)  # the project may be read-only
        configured = _take_config(scratch / ".mvn" / "maven.config", root)
    words = [*configured, *os.environ.get("MAVEN_ARGS", "").split(), *tool.words]
    options = _select_options(words, _MAVEN_OPTIONS, project)
    named = " ".join(option[2:] for option in options if option.startswith("-P"))
    profiles = sorted({*re.findall(r"\w[\w.-]*", named)})
    pom = _POM.format(profiles="".join(f"<profile><id>{one}</id></profile>" for one in profiles))
    (scratch / "pom.xml").write_text(pom, "utf-8")
    if _name_program(tool.program) == "mvnd":
        options += ["-Dmvnd.idleTimeout=1s", f"-Dmvnd.daemonStorage={scratch}"]
    program = shutil.copy(tool.program, scratch) if is_wrapper else tool.program
    ours = [f"-Dartifact={_ARTIFACT}", f"-DoutputDirectory={scratch / 'fetched'}"]
    # Without -U, Maven would remember for a day that a mirror lacked the jar.
    return [str(program), "-B", "-q", "-U", *options, *ours, _COPY]


def _take_config(config: Path, root: Path) -> list[str]:
    """Delete our copy of maven.config, and return its words."""
    if not config.is_file():
        return []
    lines = decode(config.read_bytes()).splitlines()
    config.unlink()
    words = (word for line in lines if not line.startswith("#") for word in line.split())
    return [re.sub(_ROOT_PROPERTY, lambda _: str(root), word.strip('"')) for word in words]


def _prepare_gradle(scratch: Path, tool: _Tool, project: Path) -> list[str]:
    is_wrapper = _name_program(tool.program) == "gradlew"
    start = tool.program.parent if is_wrapper else project
    root = _find_root(start, "settings.gradle", "settings.gradle.kts")
    if (root / "gradle.properties").is_file():
        shutil.copyfile(root / "gradle.properties", scratch / "gradle.properties")
    (scratch / "settings.gradle").write_text(_GRADLE_SETTINGS, "utf-8")
    (scratch / "build.gradle").write_text(_GRADLE_BUILD, "utf-8")
    options = _select_options(tool.words, _GRADLE_OPTIONS, project)
    return [str(tool.program), *options, "--no-daemon", "--console=plain", "--quiet", "fetchAgent"]


def _find_root(start: Path, *marks: str) -> Path:
    """Return the nearest folder with one of these, as the tool finds the top of a build."""
    start = start.resolve()
    return next((f for f in (start, *start.parents) if any((f / m).exists() for m in marks)), start)


def _select_options(words: Sequence[str], known: Mapping[str, str], project: Path) -> list[str]:
    """Return the known options as one word each, with absolute paths. The last value counts."""
    selected = {}
    for name, value in _pair_options(words, known):
        if name == "--offline":
            selected[name] = name
        elif name in {"-D", "-P"}:
            selected[name + value.partition("=")[0]] = name + value
        else:
            key = name + value if name == "--init-script" else name  # only these add up
            selected[key] = f"{name}={project / value}"
    return [*selected.values()]


def _pair_options(words: Sequence[str], known: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    rest = iter(words)
    for word in rest:
        name, _, value = word.partition("=")
        if word in known:
            yield known[word], "" if known[word] == "--offline" else next(rest, "")
        elif name in known:
            yield known[name], value
        elif word[:2] in known and word[:2] != "-o" and word[:3] not in {"-gs", "-gt"}:
            yield known[word[:2]], word[2:]


def _name_program(program: Path) -> str:
    return re.sub(r"\.(?:bat|cmd|exe|sh)$", "", program.name.lower())


def _find_on_path(name: str) -> Path | None:
    found = shutil.which(name)
    return Path(found).absolute() if found else None


def _hash_file(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
