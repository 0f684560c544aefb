"""`./run test`, `./run lint` and `./run quick`."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Final

from running import usage
from running.environment import PYTHON, install_libraries, make_venv, prepare
from running.steps import StepError, call, read, require, started
from running.system import IS_WINDOWS, RUN, VENV, become, in_venv, say

PYTEST: Final = (PYTHON, "-m", "pytest", "-n", "auto", "--dist", "worksteal")
QUICKLY: Final = (
    *("-q", "--maxfail", "5", "--max-worker-restart", "0"),
    # An endless loop fails too, with its traceback, even inside a kernel.
    *("-o", "faulthandler_timeout=30", "-o", "faulthandler_exit_on_timeout=true"),
)


def run_tests(*arguments: str) -> None:
    prepare("serve", "shop", "test")
    become(*PYTEST, *arguments)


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


def quick(*packages: str) -> None:
    if packages[:1] in (("-h",), ("--help",)):
        usage.show(sys.stdout)
        return
    selecting = (sys.executable, "-m", "tests.support.selection", *packages)
    tests = read(*selecting, env=_with_source()).strip().splitlines()
    prepare("serve", "shop", "test", "lint")
    _check_style()
    if Path("node_modules").is_dir():
        _check_page()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    types = VENV / ".types"
    with (
        types.open("wb") as file,
        started(in_venv("mypy"), stdout=file, stderr=subprocess.STDOUT) as mypy,  # beside the tests
    ):
        try:
            statuses = [_test_selected(tests), mypy.wait()]
        finally:
            mypy.terminate()
    print(f"mypy: {types.read_text(errors='replace').rstrip()}", flush=True)
    if any(statuses):
        say("quick failed")
        raise StepError(1)


def _test_selected(tests: list[str]) -> int:
    if not tests:
        print(f"run: no tests were run; name packages, or use {RUN} test", flush=True)
        return 0
    selected = VENV / ".selected"
    selected.write_text("\n".join(tests) + "\n")
    print("run: testing", *dict.fromkeys(test.partition(":")[0] for test in tests))
    return call(*PYTEST, *QUICKLY, f"@{selected}")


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
