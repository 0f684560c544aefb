"""Compiles the starter and the extension in `probe/java` with the user's `javac`, once.

A jar is named by the hash of all that it is made from. The extension is compiled against the
classes inside the agent, so it needs no download, and an agent that does not fit fails here.

The starter runs this file for an agent that only its JVM knows, as `compiling.py CACHE AGENT`. It
prints the jar, or why there is none. So it imports only the standard library.

Source: opentelemetry-java-instrumentation, "Javaagent structure".
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

_SOURCE: Final = Path(__file__).parents[3] / "probe" / "java"
_MANIFEST: Final = (
    "Manifest-Version: 1.0\nPremain-Class: spanproof.starter.Starter\n"
    "Can-Redefine-Classes: true\nCan-Retransform-Classes: true\n"  # as the agent needs
    "Boot-Class-Path: {jar}\n"  # where the instrumented classes of any class loader find `Hooks`
)
_SERVICES: Final = {
    "io.opentelemetry.sdk.autoconfigure.spi.AutoConfigurationCustomizerProvider": "Recorder",
    "io.opentelemetry.javaagent.extension.instrumentation.InstrumentationModule": "Instrumenter",
    "io.opentelemetry.javaagent.extension.ignore.IgnoredTypesConfigurer": "Instrumenter",
}
# The agent hides these from the application under other names.
_HIDDEN: Final = re.compile(
    r"inst/((?:io/opentelemetry/(?:sdk|javaagent/extension)|net/bytebuddy|org/objectweb)/.*\.class)"
    r"data"
)
# It has moved the API, and would change the imports of any extension likewise as it loads that.
_API: Final = re.compile(r"(?m)^(import (?:static )?)(?=io\.opentelemetry\.(?:api|context)\.)")
_MOVED: Final = r"\1io.opentelemetry.javaagent.shaded."
_OPTIONS: Final = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "JDK_JAVAC_OPTIONS")


class CompileError(Exception):
    """Its text says why there is no jar."""


def describe_agent_alone(cause: str) -> str:
    return f"{cause}, so the agent runs alone: findings have no line and no relation"


def build_starter(cache: Path) -> Path:
    return _build(cache, "starter", _hash_sources("starter"), _compile_starter)


def build_extension(cache: Path, agent: Path) -> Path:
    try:
        with agent.open("rb") as file:
            of_agent = hashlib.file_digest(file, "sha256").digest()
    except OSError as error:
        raise CompileError(f"cannot read {agent}: {error.strerror}") from error
    digest = _hash_sources("starter") + _hash_sources("extension") + of_agent
    return _build(cache, "extension", digest, partial(_compile_extension, cache, agent))


def _hash_sources(name: str) -> bytes:
    files = [Path(__file__), *sorted((_SOURCE / name).glob("*.java"))]
    return hashlib.sha256(b"\0".join(map(Path.read_bytes, files))).digest()


def _build(
    cache: Path, name: str, digest: bytes, compile_in: Callable[[Path], Mapping[str, str]]
) -> Path:
    """The jar is complete or absent. `compile_in` returns the texts that go beside its classes."""
    jar = cache / f"{name}-{hashlib.sha256(digest).hexdigest()[:16]}.jar"
    if jar.is_file() and zipfile.is_zipfile(jar):
        return jar
    try:
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix="compiling-", dir=cache) as folder:
            texts, classes = compile_in(Path(folder)), Path(folder, "classes")
            with zipfile.ZipFile(built := Path(folder, jar.name), "w") as archive:
                for entry, text in texts.items():
                    archive.writestr(zipfile.ZipInfo(entry), text.format(jar=jar.name))
                for file in sorted(classes.rglob("*.class")):
                    entry = file.relative_to(classes).as_posix()
                    archive.writestr(zipfile.ZipInfo(entry), file.read_bytes())
            built.replace(jar)
    except (OSError, zipfile.BadZipFile) as error:
        cause = getattr(error, "strerror", None) or error
        raise CompileError(f"cannot compile the extension in {cache}: {cause}") from error
    return jar


def _compile_starter(folder: Path) -> dict[str, str]:
    if error := _run_javac(folder, 8, (_SOURCE / "starter").glob("*.java"), []):
        raise CompileError(f"javac cannot compile the extension ({error})")
    return {"META-INF/MANIFEST.MF": _MANIFEST}


def _compile_extension(cache: Path, agent: Path, folder: Path) -> dict[str, str]:
    hidden = folder / "hidden.jar"
    with zipfile.ZipFile(agent) as packed, zipfile.ZipFile(hidden, "w") as unpacked:
        for found in filter(None, map(_HIDDEN.fullmatch, packed.namelist())):
            unpacked.writestr(found[1], packed.read(found[0]))
    for file in (_SOURCE / "extension").glob("*.java"):
        (folder / file.name).write_text(_API.sub(_MOVED, file.read_text("utf-8")), "utf-8")
    libraries = [hidden, agent.absolute(), build_starter(cache)]
    if error := _run_javac(folder, 11, folder.glob("*.java"), libraries):
        raise CompileError(f"the extension does not fit {agent.name} ({error})")
    return {
        f"META-INF/services/{service}": f"spanproof.extension.{name}\n"
        for service, name in _SERVICES.items()
    }


def _run_javac(folder: Path, release: int, files: Iterable[Path], libraries: list[Path]) -> str:
    """Return its first error, or ""."""
    home = os.environ.get("JAVA_HOME")
    javac = (home and shutil.which("javac", path=Path(home, "bin"))) or shutil.which("javac")
    if not javac:
        raise CompileError("there is no javac in JAVA_HOME or on the PATH to compile the extension")
    options = ["--release", str(release), "-encoding", "UTF-8", "-proc:none", "-nowarn"]
    options += ["-d", "classes", "-cp", os.pathsep.join(map(str, libraries)) or "."]
    ended = subprocess.run(  # noqa: S603 - every word is our own
        [javac, "-J-XX:TieredStopAtLevel=1", *options, *sorted(map(str, files))],
        cwd=folder,
        env={name: value for name, value in os.environ.items() if name not in _OPTIONS},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if not ended.returncode:
        return ""
    lines = ended.stderr.splitlines() or [f"javac ended with status {ended.returncode}"]
    return next((line.partition("error: ")[2] for line in lines if "error: " in line), lines[0])


def _print_extension(cache: str, agent: str) -> None:
    try:
        answer = str(build_extension(Path(cache), Path(agent)))
    except CompileError as error:
        answer = str(error)
    sys.stdout.buffer.write(answer.encode(errors="replace"))


if __name__ == "__main__":
    _print_extension(*sys.argv[1:])
