"""`./run test` and `./run lint`."""

import os
import shutil
from pathlib import Path

from running.environment import PYTHON, install_libraries, make_venv, prepare
from running.steps import StepError, read, require
from running.system import IS_WINDOWS, become, in_venv, say


def run_tests(*arguments: str) -> None:
    prepare("serve", "shop", "test")
    become(PYTHON, "-m", "pytest", "-n", "auto", "--dist", "worksteal", *arguments)


def lint() -> None:
    make_venv()
    install_libraries("serve", "shop", "test", "lint")  # mypy reads their types
    _check_style()
    if npm := shutil.which("npm"):
        require(npm, "install", "--silent")
        _check_page()
    else:
        say("without npm, the page's scripts and styles are not checked")
    become(in_venv("mypy"))


def _check_style() -> None:
    """With the source alone: nothing is compiled for these."""
    require(in_venv("ruff"), "check", "--quiet", "--output-format", "concise", ".")
    require(in_venv("ruff"), "format", "--quiet", "--check", ".")
    try:
        read(in_venv("lint-imports"), env=_with_source())
    except StepError as error:
        print(error.output.rstrip())
        raise StepError(1) from None
    require(PYTHON, ".ci/readability.py")
    require(PYTHON, ".ci/prose.py", env=_with_source())
    print("ruff, the import contract, and the rules on dense code and prose: no issues found")


def _check_page() -> None:
    """The page's scripts and styles. The types of its documents come from their Python source."""
    Path("build").mkdir(exist_ok=True)
    with Path("build/documents.d.ts").open("wb") as file:
        require(PYTHON, ".ci/page_types.py", stdout=file, env=_with_source())
    require(_in_node_modules("biome"), "check", "--error-on-warnings")
    require(_in_node_modules("tsc"))
    print("Biome and tsc: no issues found")


def _in_node_modules(program: str) -> str:
    return str(Path("node_modules/.bin", f"{program}.cmd" if IS_WINDOWS else program))


def _with_source() -> dict[str, str]:
    return os.environ | {"PYTHONPATH": "src"}
