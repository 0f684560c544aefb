"""The Python reference has every module and name that the manual or an example shows."""

from __future__ import annotations

import re
from collections.abc import Iterator
from importlib import import_module
from types import ModuleType

import pytest
from tests.support.docs import import_script
from tests.support.paths import ROOT

pytestmark = pytest.mark.integration

public = import_script("public")

PACKAGE = ROOT / "src/spanproof"
INTERNALS = ("architecture.md", "decisions.md", "packages.md")
# The conventions name attributes of spans, which can look like paths of modules.
MANUAL = [
    ROOT / "README.md",
    *(ROOT / "examples").rglob("*.py"),
    *(ROOT / "examples").rglob("*.md"),
    *(
        page
        for page in (ROOT / "docs").rglob("*.md")
        if page.name not in (*public.PAGES, *INTERNALS, "semantic-conventions.md")
    ),
]
IMPORT = re.compile(r"from (spanproof[\w.]*) import (\([^)]*\)|[\w, ]+)")


def reference() -> dict[str, list[str]]:
    return {path: names for page in public.PAGES for path, names in public.modules(page).items()}


def divided(dotted: str) -> tuple[str, str] | None:
    """(module, name in it or ""); None for what only looks so, such as an attribute of spans."""
    parts = dotted.split(".")
    for n in range(len(parts), 1, -1):
        place = PACKAGE.joinpath(*parts[1:n])
        if (place / "__init__.py").is_file() or place.with_suffix(".py").is_file():
            path, name = ".".join(parts[:n]), "".join(parts[n : n + 1])
            return (path, name) if name and hasattr(import_module(path), name) else None
    return None


def shown() -> Iterator[tuple[str, str]]:
    """(module, name or "") of all that users are told to import."""
    for file in MANUAL:
        text = file.read_text("utf-8")
        for path, names in IMPORT.findall(text):
            yield from ((path, name) for name in re.findall(r"(\w+)(?: as \w+)?", names))
        mentioned = re.findall(r"\bspanproof(?:\.\w+){2,}", text)
        if file.name == "systems.md":
            mentioned += [f"spanproof.{call}" for call in re.findall(r"`([a-z]\w+\.[\w.]+)`", text)]
        yield from filter(None, map(divided, mentioned))


def test_all_that_is_shown_is_in_the_reference() -> None:
    names, missing = reference(), set()
    for path, name in set(shown()):
        if isinstance(getattr(import_module(path), name, None), ModuleType):
            path, name = f"{path}.{name}", ""  # noqa: PLW2901 - it is a module itself
        if path not in names or name not in ("", *names[path]):
            missing.add(f"{path} {name}")
    assert not missing, "add these to docs/public.py, or to their module's __all__"
