"""`./run demo`: the shop, the race and the theory."""

import shutil
import sys
from pathlib import Path
from typing import Final

from examples.shop.options import parser

from running import usage
from running.environment import PYTHON, prepare
from running.steps import StepError, attempt, call, require
from running.system import RUN, become, in_venv, refuse

SPANPROOF: Final = in_venv("spanproof")
SHOP: Final = ("-m", "examples.shop")
USUAL_FAULTS: Final = "n-plus-one,lost-context,retry-storm"
RECORDED_RACE: Final = "examples/races/recorded/pay.jsonl"
VERDICTS: Final = (0, 1, 3)
"""The statuses of a check that has run: passed, failed and unknown."""


def demo(*arguments: str) -> None:
    match arguments:
        case ["race"] if sys.platform == "linux":
            prove_race()
        case ["race"]:
            show_recorded_race()
        case ["theory"]:
            prepare()
            become(PYTHON, "-m", "examples.sections")
        case ["race" | "theory", "-h" | "--help", *_]:
            usage.show(sys.stdout)
        case ["race" | "theory" as name, *_]:
            refuse(f"{RUN} demo {name} takes no further argument")
        case _ if {"-h", "--help"} & set(arguments):
            become(sys.executable, *SHOP, "--help")
        case _:
            run_shop(*choose_shop_options(*arguments))


def prove_race() -> None:
    prepare("shop", "serve")
    print("$ spanproof dev --races -- python examples/races/pay.py")
    become(SPANPROOF, "dev", "--races", "--quiet", "--", PYTHON, "examples/races/pay.py")


def show_recorded_race() -> None:
    prepare()
    print(
        "Proving a race needs Linux, so nothing is proved on this machine.\n"
        "To do it in a container, see docs/races-in-a-container.md.\n"
        "The proof below was recorded on Linux, from\n"
        "`spanproof dev --races -- python examples/races/pay.py`.\n"
    )
    print(f"$ spanproof check --only replay {RECORDED_RACE}")
    become(SPANPROOF, "check", "--only", "replay", RECORDED_RACE)


def choose_shop_options(*arguments: str) -> tuple[str, ...]:
    """Return the options of examples/shop for the words after `demo`."""
    if arguments[:1] == ("--live",):
        arguments = (*arguments[1:], "--live")
    if arguments and not arguments[0].startswith("-"):
        return ("-o", f".demo/{arguments[0]}", "--faults", *arguments)
    return ("--faults", USUAL_FAULTS, *arguments)


def run_shop(*options: str) -> None:
    chosen = parser("").parse_args(options)  # refuses a wrong one before anything is installed
    prepare("shop", *(["serve"] if chosen.live else []))
    npm = shutil.which("npm")
    if npm and not Path("examples/shop/node_modules/.package-lock.json").is_file():
        # The shop runs without it.
        attempt("installing the JavaScript SDK", npm, "install", "--silent", cwd="examples/shop")
    if chosen.live:
        become(PYTHON, *SHOP, *options)
    require(PYTHON, *SHOP, *options)
    recording = f"{chosen.output}.jsonl.gz"
    print(f"\n$ spanproof check {recording}")
    _check(recording)
    print()
    _check(recording, "-o", f"{chosen.output}.html")
    print(f"another fault: {RUN} demo deadlock; {RUN} demo --help lists them all")


def _check(*arguments: str) -> None:
    if call(SPANPROOF, "check", *arguments) not in VERDICTS:
        raise StepError(2)
