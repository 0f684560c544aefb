"""Adds the probe to a Node command, and finds or installs OpenTelemetry's official packages.

The probe needs those only for libraries that it has no hook for, such as MongoDB's and Redis's.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from spanproof.errors import UsageError

_BUNDLE: Final = "@opentelemetry/auto-instrumentations-node"
# The versions that tests/probe/node/package.json tests. The last two are the bundle's peers.
_VERSIONS: Final = {
    _BUNDLE: "0.81.2",
    "@opentelemetry/api": "1.9.1",
    "@opentelemetry/core": "2.12.2",
}
_SIZE_MB: Final = 80
_START_UP_FILE: Final = Path(__file__).parents[2] / "probe" / "node" / "register.cjs"
_PROGRAMS: Final = frozenset(
    {
        "corepack",
        "node",
        "nodejs",
        "nodemon",
        "npm",
        "npx",
        "pnpm",
        "pnpx",
        "ts-node",
        "tsx",
        "yarn",
    }
)
_SHEBANG: Final = re.compile(rb"#!.*[/ ](?:node|nodejs|ts-node|tsx)(?:\s|$)")
_STDERR: Final = 2  # the descriptor, since sys.stderr may have none


def is_node_command(words: Sequence[str]) -> bool:
    """Whether the command starts Node, one of its package managers, or a script for it."""
    if not words:
        return False
    if Path(words[0]).name == "env":
        return is_node_command([w for w in words[1:] if "=" not in w and not w.startswith("-")])
    if re.sub(r"\.(?:cmd|exe)$", "", Path(words[0]).name.lower()) in _PROGRAMS:
        return True
    if not (program := shutil.which(words[0])):
        return False
    try:
        with Path(program).open("rb") as file:
            return bool(_SHEBANG.match(file.readline(256)))
    except OSError:
        return False


def find_packages(project: Path) -> Path | None:
    """A folder whose node_modules has the packages: the project, a parent, or else our cache."""
    project = project.resolve()
    return next(filter(_has_packages, [project, *project.parents, _find_cache()]), None)


def list_unhooked(project: Path) -> list[str]:
    """The project's own dependencies that only the official packages trace."""
    official = json.loads((_START_UP_FILE.parent / "official" / "libraries.json").read_bytes())
    try:
        dependencies = {*json.loads((project / "package.json").read_bytes())["dependencies"]}
    except (OSError, ValueError, LookupError, TypeError):
        return []
    return sorted(dependencies & {*official["clients"], *official["frameworks"]})


def describe_installation() -> str:
    """One sentence that says what `install_packages` would do."""
    return (
        f"npm will install {_BUNDLE} {_VERSIONS[_BUNDLE]} and its dependencies "
        f"(about {_SIZE_MB} MB) into {_find_cache()}."
    )


def install_packages() -> Path:
    """Our cache, after npm has installed the packages there. It is complete or absent."""
    cache = _find_cache()
    if _has_packages(cache):
        return cache
    hint = f"or add the packages to your project: npm install --save-dev {_BUNDLE}"
    if not (npm := shutil.which("npm")):
        raise UsageError(f"cannot install {_BUNDLE}: npm is not on the PATH", "install npm")
    try:
        cache.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(
            prefix="installing-", dir=cache.parent, ignore_cleanup_errors=True
        ) as scratch:
            folder = Path(scratch, cache.name)
            folder.mkdir()
            if status := _run_npm(npm, folder):
                message = f"cannot install {_BUNDLE}: npm ended with status {status}"
                raise UsageError(message, f"fix the error that npm printed, {hint}")
            if not _has_packages(folder):
                raise UsageError(f"npm did not install {_BUNDLE}", f"check `npm config ls`, {hint}")
            if not _has_packages(cache):  # else another `dev` was faster
                shutil.rmtree(cache, ignore_errors=True)
                folder.rename(cache)
    except OSError as error:
        if not _has_packages(cache):
            message = f"cannot install {_BUNDLE} into {cache}: {error.strerror or error}"
            raise UsageError(message, f"set XDG_CACHE_HOME to another folder, {hint}") from error
    return cache


def add_probe(environment: Mapping[str, str], packages: Path | None) -> dict[str, str]:
    """A copy of the environment in which Node loads the probe, before the user's own options."""
    # In NODE_OPTIONS only double quotes group, and inside them a backslash escapes.
    escaped = re.sub(r'(["\\])', r"\\\1", str(_START_UP_FILE))
    option = f'--require="{escaped}"'  # without `=`, Next.js would join it with the user's own
    options = environment.get("NODE_OPTIONS", "")
    changed = dict(environment)
    changed["NODE_OPTIONS"] = options if option in options else f"{option} {options}".rstrip()
    changed.pop("SPANPROOF_NODE_PACKAGES", None)
    if packages is not None:
        changed["SPANPROOF_NODE_PACKAGES"] = str(packages.absolute())
    return changed


def _find_cache() -> Path:
    base = Path(os.environ.get("XDG_CACHE_HOME", ""))
    if not base.is_absolute():  # the XDG specification says to ignore a relative path
        base = Path("~/.cache").expanduser()
    return base / "spanproof" / f"node-{_VERSIONS[_BUNDLE]}"


def _has_packages(folder: Path) -> bool:
    """Whether the bundle is there, in a release for SDK 2, whose spans the probe reads."""
    try:
        manifest = json.loads((folder / "node_modules" / _BUNDLE / "package.json").read_bytes())
        return bool(re.match(r"\D*2\.", manifest["dependencies"]["@opentelemetry/resources"]))
    except (OSError, ValueError, LookupError, TypeError):
        return False


def _run_npm(npm: str, folder: Path) -> int:
    manifest = {"private": True, "dependencies": _VERSIONS}
    (folder / "package.json").write_text(json.dumps(manifest), "utf-8")
    options = ["--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
    return subprocess.run(  # noqa: S603  # every word is our own
        [npm, "install", "--prefix", str(folder), *options],
        cwd=folder,
        stdin=subprocess.DEVNULL,
        stdout=_STDERR,
        check=False,
    ).returncode
