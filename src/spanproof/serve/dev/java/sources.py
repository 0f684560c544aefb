"""The folders in which the packages of a Java project begin, such as `web/src/main/java`.

The extension takes a class for the application's if its file is in one of them. A file's own
`package` shows its folder, so any layout works, and no build file has to be understood.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.guards.text import decode
from spanproof.serve.dev.versions import is_left_out

_BUILDS: Final = ("pom.xml", "settings.gradle", "settings.gradle.kts")
_FOLDERS_MAX: Final = 50_000
_HEAD_BYTES: Final = 2**14  # a license may come first
_PACKAGE: Final = re.compile(r"(?m)^\s*package\s+([\w.]+)\s*;?\s*(?://.*)?$")
# As Maven and Gradle name them: test, it, integrationTest, testFixtures.
_OF_TESTS: Final = re.compile(r"tests?|it|\w+Tests?|\w+-tests?|test[A-Z]\w*")


class Roots(NamedTuple):
    main: list[Path]
    tests: list[Path]


def find_roots(project: Path) -> Roots:
    """In one module of a build, those of the other modules count too."""
    found: list[Path] = []
    for n_seen, (folder, inner, files) in enumerate(os.walk(_find_build(project))):
        if root := _find_root(Path(folder), files):
            found.append(root)
        # A file without a package, such as a script, says nothing about the folders beside it.
        is_known = root and (root != Path(folder) or _is_usual(root))
        paths = () if is_known or n_seen > _FOLDERS_MAX else sorted(inner)
        inner[:] = [name for name in paths if not is_left_out(Path(folder, name))]
    roots = [*dict.fromkeys(found)]
    tests = [one for one in roots if one != project and _has_tests(one)]
    return Roots([one for one in roots if one not in tests], tests)


def _find_build(project: Path) -> Path:
    while project != project.parent and any((project.parent / one).is_file() for one in _BUILDS):
        project = project.parent
    return project


def _is_usual(folder: Path) -> bool:
    return folder.name in ("java", "kotlin") and folder.parent.parent.name == "src"


def _find_root(folder: Path, files: list[str]) -> Path | None:
    if _is_usual(folder):
        return folder
    for name in sorted(name for name in files if name.endswith(".java")):
        with suppress(OSError), (folder / name).open("rb") as file:
            found = _PACKAGE.search(decode(file.read(_HEAD_BYTES)))
            parts = tuple(found[1].split(".")) if found else ()
            if not parts or folder.parts[-len(parts) :] == parts:
                return folder.parents[len(parts) - 1] if parts else folder
    return None


def _has_tests(root: Path) -> bool:
    """That is `src/test/java`, or `test` itself."""
    own = root.parent.name if root.name in ("java", "kotlin") else root.name
    return bool(_OF_TESTS.fullmatch(own))
