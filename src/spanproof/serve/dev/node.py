"""Adds the probe to a Node command, and finds or installs OpenTelemetry's official packages.

The probe needs those only for libraries that it has no hook for, such as MongoDB's and Redis's.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from base64 import urlsafe_b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from spanproof.errors import UsageError
from spanproof.serve.dev.cache import locate_cache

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
_SHELL_SHEBANG: Final = re.compile(rb"#!.*[/ ](?:ba|da|z)?sh(?:\s|$)")
# These may run a script that replaces NODE_OPTIONS, before any probe could prepare for that.
_RUNNERS: Final = frozenset(
    {"bash", "dash", "env", "just", "make", "mise", "pnpm", "sh", "task", "turbo", "yarn", "zsh"}
)
# As an option of Node itself, and not of its script.
_CONFINED: Final = r"\bnode(?:\.exe)?(?:\s+-\S+)*\s+--(?:experimental-)?permission(?:\s|$)"
_VARIABLES: Final = "SPANPROOF_SPOOL", "SPANPROOF_NODE_PACKAGES", "OTEL_EXPORTER_OTLP_ENDPOINT"
# It takes its own folder out of PATH, so the application sees the usual one.
_SHIM: Final = """#!{shell}
spanproof_path=":$PATH:" spanproof_own=":${{0%/node}}:"
while case $spanproof_path in *"$spanproof_own"*) ;; *) false ;; esac; do
  spanproof_path=${{spanproof_path%%"$spanproof_own"*}}:${{spanproof_path#*"$spanproof_own"}}
done
spanproof_path=${{spanproof_path#:}}
PATH=${{spanproof_path%:}}
case "$NODE_OPTIONS $*" in
  *spanproof-*/../register.cjs* | *--permission* | *--experimental-permission*) ;;
  *) export NODE_OPTIONS={option}"${{NODE_OPTIONS:+ $NODE_OPTIONS}}" ;;
esac
case $1 in --run | --run=*) # Node then starts a shell without running the probe
  spanproof_path=$(command -v node) && PATH=${{0%/node}}:$PATH exec "$spanproof_path" "$@" ;;
esac
exec node "$@"
"""
_STDERR: Final = 2  # the descriptor, since sys.stderr may have none


def is_node_command(words: Sequence[str]) -> bool:
    """Whether the command starts Node, one of its package managers, or a script for it."""
    if not words:
        return False
    if Path(words[0]).name == "env":
        return is_node_command([w for w in words[1:] if "=" not in w and not w.startswith("-")])
    if re.sub(r"\.(?:cmd|exe)$", "", Path(words[0]).name.lower()) in _PROGRAMS:
        return True
    return _has_shebang(words[0], _SHEBANG)


def _has_shebang(name: str, shebang: re.Pattern[bytes]) -> bool:
    if not (program := shutil.which(name)):
        return False
    try:
        with Path(program).open("rb") as file:
            return bool(shebang.match(file.readline(256)))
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
    changed = dict(environment)
    changed.pop("SPANPROOF_NODE_PACKAGES", None)
    if packages is not None:
        changed["SPANPROOF_NODE_PACKAGES"] = str(packages.absolute())
    option, options = _write_option(changed), environment.get("NODE_OPTIONS", "")
    changed["NODE_OPTIONS"] = options if option in options else f"{option} {options}".rstrip()
    return changed


def is_confined(words: Sequence[str], options: str, spool: Path) -> bool:
    """Whether Node's permission model forbids the probe, which would end the command at its start.

    `options` is NODE_OPTIONS. Source: Node's documentation, "Permissions".
    """
    line = " ".join(words)

    def is_allowed(access: str, folder: Path) -> bool:
        granted = re.findall(rf"--allow-fs-{access}[= ][\"']?([^\s\"'*]*)", f"{line} {options}")
        return any(not one or str(folder).startswith(str(Path(one).resolve())) for one in granted)

    has_model = re.search(_CONFINED, line) or re.search(_CONFINED, f"node {options}")
    may_run = is_allowed("read", _START_UP_FILE.parent) and is_allowed("write", spool)
    return bool(has_model) and not may_run


def has_probe(options: str) -> bool:
    """Return whether these options of Node load it."""
    return bool(re.search(r"spanproof-[\w-]+[\\/]+\.\.[\\/]+register\.cjs", options))


def install_shim(environment: Mapping[str, str], words: Sequence[str]) -> dict[str, str]:
    """Write a program `node` that restores the probe's option, and then runs the real one.

    Return the variables that the command needs for it. Usually there are none, since the probe
    of npm or the like gives it to the shells that it starts (`probe/node/children.cjs`).
    """
    if os.name != "posix" or not shutil.which("node", path=environment.get("PATH", "")):
        return {}
    shim = Path(environment["SPANPROOF_SPOOL"], "bin", "node")
    shim.parent.mkdir(exist_ok=True)
    # dash would drop variables with names such as `a.b`. With -p, bash reads no start-up file.
    shell = "/bin/bash -p" if Path("/bin/bash").exists() else "/bin/sh"
    option = shlex.quote(_write_option(environment))
    shim.write_bytes(os.fsencode(_SHIM.format(shell=shell, option=option)))
    shim.chmod(0o755)
    is_runner = Path(words[0]).name in _RUNNERS or _has_shebang(words[0], _SHELL_SHEBANG)
    is_runner |= is_node_command(words[:1]) and "".join(words[1:2]).startswith("--run")
    may_run_node = Path("package.json").exists() or "NODE_OPTIONS" in " ".join(words)
    return {"PATH": f"{shim.parent}:{environment['PATH']}"} if is_runner and may_run_node else {}


def _write_option(environment: Mapping[str, str]) -> str:
    """Its path also carries the probe's variables; `probe/node/settings.cjs` says how and why."""
    settings = json.dumps({name: environment[name] for name in _VARIABLES if name in environment})
    folder = f"spanproof-{urlsafe_b64encode(settings.encode()).decode().rstrip('=')}"
    file = _START_UP_FILE.parent / folder / ".." / _START_UP_FILE.name
    # In NODE_OPTIONS only double quotes group, and inside them a backslash escapes.
    escaped = re.sub(r'(["\\])', r"\\\1", str(file))
    return f'--require="{escaped}"'  # without `=`, Next.js would join it with the user's own


def _find_cache() -> Path:
    return locate_cache(f"node-{_VERSIONS[_BUNDLE]}")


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
