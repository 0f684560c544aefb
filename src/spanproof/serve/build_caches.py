"""Makes build tools run the tests that their caches would skip, which would pass unchecked.

Sources: Turborepo 2.11, "System environment variables"; Nx 22, `tasks-runner/run-command.js`, which
Lerna also uses; Wireit 0.15, `cli-options.js`; the Maven Build Cache Extension 1.2, "Build Cache
Parameters"; Gradle 9, "Build Environment"; `go help test`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from spanproof.guards.text import decode

# `probe/node/build_caches.cjs` notices a script that changes these again.
_SWITCHES: Final = {"TURBO_FORCE": "true", "NX_SKIP_NX_CACHE": "true", "WIREIT_CACHE": "none"}
_OF_MAVEN: Final = "-Dmaven.build.cache.skipCache=true -Dmaven.build.cache.skipSave=true"
_RERUN_TESTS: Final = Path(__file__).parents[1] / "probe" / "java" / "rerun-tests.gradle"
_RERUN_SCRIPTS: Final = Path(__file__).parents[1] / "probe" / "node" / "wireit.cjs"
_KEEPING: Final = {  # what wins against our settings
    "Turborepo": r"TURBO_FORCE=(?:false|0)\b|\bturbo\b.*--force[= ]false",
    "Nx": r"NX_SKIP_NX_CACHE=(?!true)",
    "Wireit": r"WIREIT_CACHE=(?!none)",
    "Maven": r"maven\.build\.cache\.skipCache=(?!true)",
}


def force_tasks(
    words: Sequence[str], environment: Mapping[str, str], scratch: Path
) -> tuple[list[str], dict[str, str]]:
    """Return the command and its environment. What a tool stores goes to the folder `scratch`."""
    # TURBO_CACHE would prevent the storing, but it conflicts with flags such as --no-cache.
    forced = {**environment, **_SWITCHES, "TURBO_CACHE_DIR": str(scratch / "turbo")}
    options = {"MAVEN_OPTS": _OF_MAVEN}
    changed = [*words]
    if after := _find_end(words, "gradle", "gradlew"):
        changed[after:after] = "--init-script", str(_RERUN_TESTS)
    else:
        # No variable can add that script, but without its history Gradle finds nothing up to date.
        history = f'"-Dorg.gradle.projectcachedir={scratch / "gradle"}"'
        options["GRADLE_OPTS"] = f"{history} -Dorg.gradle.caching=false"
    if (after := _find_end(words, "go")) and words[after : after + 1] == ["test"]:
        first = "".join(words[after + 1 : after + 2])  # -C has to stay the first flag
        changed.insert(after + {"-C": 3, "-C=": 2}.get(first[:3], 1), "-count=1")
    for name, option in options.items():
        forced[name] = f"{environment.get(name, '')} {option}".lstrip()
    return changed, forced


def force_wireit(environment: Mapping[str, str], project: Path) -> dict[str, str]:
    """Return the environment for a command without the probe, which would do the same.

    Only a project with Wireit gets the option, since Node's permission model may refuse it.
    """
    if not _has_wireit(project):
        return dict(environment)
    # In NODE_OPTIONS only double quotes group, and inside them a backslash escapes.
    file = re.sub(r'(["\\])', r"\\\1", str(_RERUN_SCRIPTS))
    options = f'--require="{file}" {environment.get("NODE_OPTIONS", "")}'.rstrip()
    return {**environment, "NODE_OPTIONS": options}


def _has_wireit(project: Path) -> bool:
    """Whether it is installed for this folder, or has run in it or in a workspace below it."""
    installed = (folder / "node_modules" / "wireit" for folder in (project, *project.parents))
    records = (one for depth in range(4) for one in project.glob("*/" * depth + ".wireit"))
    return any(map(os.path.exists, installed)) or any(records)


def _find_end(words: Sequence[str], *names: str) -> int:
    """Return the position after the command's program if it has one of these names, or 0."""
    candidates = words if Path(words[0]).name in ("env", "sh", "bash") else words[:1]
    return next((nth for nth, word in enumerate(candidates, 1) if Path(word).stem in names), 0)


def list_kept_caches(words: Sequence[str], project: Path) -> list[str]:
    """Return a sentence for each cache that the command or Maven's own file keeps on."""
    line = " ".join(words)
    with suppress(OSError):
        line += " " + decode((project / ".mvn" / "maven.config").read_bytes())
    return [
        f"{tool} may have skipped tests, since a setting keeps its cache on"
        for tool, pattern in _KEEPING.items()
        if re.search(pattern, line)
    ]
