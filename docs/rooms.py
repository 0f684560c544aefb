"""The map of the package: rooms in the order of the import contract, each by its first sentence."""

from __future__ import annotations

import ast
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[1]
PACKAGE: Final = ROOT / "src/spanproof"
OPENED: Final = {"topics": 2, "formats": 1}  # how many levels of their folders are shown


def plan() -> str:
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    layers = settings["tool"]["importlinter"]["contracts"][0]["layers"]
    names = [name for layer in layers for name in layer.split(" | ") if name != "__main__"]
    return "".join(line for name in names for line in _lines(PACKAGE / name, OPENED.get(name, 0)))


def _lines(room: Path, levels: int, indent: str = "") -> Iterator[str]:
    file = room / "__init__.py" if room.is_dir() else room.with_suffix(".py")
    words = " ".join(ast.get_docstring(ast.parse(file.read_text("utf-8"))).split())
    sentence = re.split(r"(?<=[.?]) ", words)[0]
    yield f"{indent}- **`{room.name + '/' if room.is_dir() else file.name}`** {sentence}\n"
    for inner in sorted(room.glob("*/__init__.py")) if levels else ():
        yield from _lines(inner.parent, levels - 1, indent + "  ")
