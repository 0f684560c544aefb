"""The map of the packages, by area and then by layer, each with its first sentence."""

from __future__ import annotations

import ast
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[1]
SOURCE: Final = ROOT / "src/spanproof"
OPENED: Final = ("serve", "formats")  # their own packages are listed too
_INTRODUCTION: Final = """\
# Packages

The packages of `src/spanproof/` belong to four areas, which the [architecture](../architecture.md)
introduces. Within an area they stand in the order of their layers, and imports point down.
`pyproject.toml` lists all layers.
"""


def page() -> str:
    """Raises ValueError for a layer or a topic that is in no area."""
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    contracts = {one["name"]: one for one in settings["tool"]["importlinter"]["contracts"]}
    border, layers = contracts["Traces do not need the theory"], contracts["Data flows downwards"]
    areas = {
        "Traces": [name.removeprefix("spanproof.") for name in border["source_modules"]],
        "Threads": ["topics.threads", "runtime", "execution"],
        "Stores": ["topics.stores", "runtime.stores", "history"],
        "Theory": [name.removeprefix("spanproof.") for name in border["forbidden_modules"]],
        "Shared by all areas": ["cli", "kernels"],
        "Modules of the Python API": ["emit", "ingest", "machines", "metrics", "processes"],
    }
    order = [name for layer in layers["layers"] for name in layer.split(" | ")]
    placed = [f"{name}." for name in {"__main__"}.union(*areas.values())]
    wanted = [*order, *_list_parts("topics")]  # each is placed as a whole, or by its parts
    if missing := [name for name in wanted if not any(p.startswith(f"{name}.") for p in placed)]:
        raise ValueError(f"add {', '.join(missing)} to an area, here or in the import contract")
    text = _INTRODUCTION
    for area, names in areas.items():
        names.sort(key=lambda name: (order.index(name.partition(".")[0]), name))
        text += f"\n## {area}\n\n" + "".join(line for name in names for line in _describe(name))
    return text


def _list_parts(name: str) -> list[str]:
    files = SOURCE.joinpath(*name.split(".")).glob("*/__init__.py")
    return sorted(f"{name}.{file.parent.name}" for file in files)


def _spell_path(name: str) -> str:
    path = name.replace(".", "/")
    return f"{path}/" if (SOURCE / path).is_dir() else f"{path}.py"


def _describe(name: str, indent: str = "") -> Iterator[str]:
    path = SOURCE / _spell_path(name)
    file = path / "__init__.py" if path.is_dir() else path
    words = " ".join(ast.get_docstring(ast.parse(file.read_text("utf-8"))).split())
    sentence = re.split(r"(?<=[.?]) ", words)[0]
    yield f"{indent}- **`{_spell_path(name)}`** {sentence}\n"
    for part in _list_parts(name) if name in OPENED else ():
        yield from _describe(part, indent + "    ")
