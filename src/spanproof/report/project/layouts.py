"""Where in a project the file may be that a compiled program names.

    Go     example.com/shop/db/books.go   after -trimpath: its module's path, then the folder
    Rust   api/src/main.rs                from the workspace, or from a crate that is in none
    JVM    Books.java, shop.db.Books.all  a file's name, and a method with its package
           src/main/java/shop/Books.java  from the folder of its module

These are only candidates. Whether one may be shown is for the guards of `source_lines.py` and
`files.py` to say. The modules of a project are looked for once in a process.
"""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.guards.text import decode

_FOLDERS_MAX: Final = 10_000  # that are searched
_HEAD_MAX: Final = 2**14  # bytes of a file in which its module or its package is declared
_SKIPPED: Final = ("node_modules", "site-packages", "vendor", "target", "testdata", "__pycache__")
_GO_MODULE: Final = r'(?m)^[ \t]*module\s+"?([^\s"]+)'  # go.dev/ref/mod#go-mod-file-module
_WORKSPACE: Final = r"(?m)^[ \t]*\[(workspace)[.\]]"  # The Cargo Book, "Workspaces"
_JVM_PACKAGE: Final = r"(?m)^[ \t]*package\s+([\w.]+)"


class _Layout(NamedTuple):
    go_modules: list[tuple[str, Path]]  # the path of each, and its folder
    crates: list[Path]  # each folder with a manifest
    workspaces: list[Path]
    jvm_roots: list[Path]  # such as api/src/main/java


def lacks_folder(path: str) -> bool:
    """Return whether it is only the name of a file of the JVM, which a library may have too."""
    return path.endswith((".java", ".kt")) and "/" not in path.replace("\\", "/")


def list_candidates(root: Path, path: str, function: str = "") -> list[Path]:
    """Return the existing files that this path may stand for. Raises OSError and ValueError."""
    path = path.replace("\\", "/")
    if path.startswith("/"):
        return []  # it is another machine's
    match path.rpartition(".")[2]:
        case "go":
            found = _list_go_files(root, path) or _cut_outer_folders(root, path, "go.mod")
        case "rs":
            found = _cut_outer_folders(root, path, "Cargo.toml") or _list_rust_files(root, path)
        case "java" | "kt":
            found = _list_jvm_files(root, path, function)
        case _:
            found = []
    return [*dict.fromkeys(found)]


def _list_go_files(root: Path, path: str) -> list[Path]:
    """One module's path may begin with another's. Then the longer one has the file."""
    path = re.sub(r"@v[^/]*", "", path)  # of a module that is replaced by a local folder
    modules = [one for one in _find_layout(root).go_modules if path.startswith(f"{one[0]}/")]
    n_longest = max((len(name) for name, _folder in modules), default=0)
    files = (folder / path[n_longest + 1 :] for name, folder in modules if len(name) == n_longest)
    return [file for file in files if file.is_file()]


def _list_rust_files(root: Path, path: str) -> list[Path]:
    """The paths of a workspace's members begin at the workspace, and not at the member."""
    crates, workspaces = _find_layout(root).crates, _find_layout(root).workspaces
    outer = [one for one in crates if set(one.parents).isdisjoint(workspaces)]
    return [crate / path for crate in outer if (crate / path).is_file()]


def _cut_outer_folders(root: Path, path: str, manifest: str) -> list[Path]:
    """The project may be only a folder of its module or workspace, such as `cmd/server`."""
    for above in root.parents:
        inner = root.relative_to(above).as_posix()
        _outer, is_inside, rest = f"/{path}".partition(f"/{inner}/")
        if is_inside and (above / manifest).is_file() and (root / rest).is_file():
            return [root / rest]
    return []


def _list_jvm_files(root: Path, path: str, function: str) -> list[Path]:
    roots = _find_layout(root).jvm_roots
    if not lacks_folder(path):  # from its module, or from its root of sources
        files = (start / path for one in roots for start in (one.parents[2], one))
        return [file for file in files if file.is_file()]
    if "." not in function:  # only a span's own line lacks the class
        return [file for one in roots for file in _index_names(one).get(path, ())]
    package = function.split(".")[:-2]
    # Kotlin leaves out the folders of the packages that all files share
    # (kotlinlang.org/docs/coding-conventions.html, "Directory structure").
    tails = [package[n:] for n in range(len(package) + 1)] if path.endswith(".kt") else [package]
    files = (one.joinpath(*tail, path) for one in roots for tail in tails)
    return [file for file in files if _declares(file, ".".join(package))]


def _declares(file: Path, package: str) -> bool:
    """A library may have a file of the same name."""
    is_in_its_folder = file.parent.as_posix().endswith(f"/{package.replace('.', '/')}")
    return file.is_file() and (is_in_its_folder or _search_head(file, _JVM_PACKAGE) == package)


@lru_cache(16)
def _find_layout(root: Path) -> _Layout:
    layout = _Layout([], [], [], [])
    for folder, names in islice(walk_folders(root), _FOLDERS_MAX):
        if "go.mod" in names and (module := _search_head(folder / "go.mod", _GO_MODULE)):
            layout.go_modules.append((module, folder))
        if "Cargo.toml" in names:
            layout.crates.append(folder)
            if _search_head(folder / "Cargo.toml", _WORKSPACE):
                layout.workspaces.append(folder)
        if _is_jvm_root(folder):
            layout.jvm_roots.append(folder)
    return layout


@lru_cache(256)
def _index_names(jvm_root: Path) -> dict[str, list[Path]]:
    files: dict[str, list[Path]] = {}
    for folder, _folders, names in islice(os.walk(jvm_root), _FOLDERS_MAX):
        for name in names:
            files.setdefault(name, []).append(Path(folder, name))
    return files


def _is_jvm_root(folder: Path) -> bool:
    """The standard layout of Maven and Gradle: src/main/java, src/test/kotlin and so on."""
    return folder.name in ("java", "kotlin") and folder.parent.parent.name == "src"


def walk_folders(root: Path) -> Iterator[tuple[Path, set[str]]]:
    """Yield each folder with its entries, level by level, without hidden folders and links."""
    folders = deque([root])
    while folders:
        folder = folders.popleft()
        with suppress(OSError), os.scandir(folder) as scanned:
            entries = [] if _is_jvm_root(folder) else sorted(scanned, key=lambda one: one.name)
            yield folder, {entry.name for entry in entries}
            for entry in entries:
                is_skipped = entry.name.startswith(".") or entry.name in _SKIPPED
                if not is_skipped and entry.is_dir(follow_symlinks=False):
                    folders.append(Path(entry.path))


def _search_head(file: Path, pattern: str) -> str:
    """Return the pattern's group at the start of the file, or "". A link may lead anywhere."""
    with suppress(OSError):
        if file.is_file() and not file.is_symlink():
            with file.open("rb") as stream:
                found = re.search(pattern, decode(stream.read(_HEAD_MAX)))
            return found[1] if found else ""
    return ""
