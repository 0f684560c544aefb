"""Chooses the command, and turns its failure into an exit status. `./run` starts this."""

import os
import shutil
import signal
import sys

from running import checks, demos, usage
from running.environment import PYTHON, install_package, make_venv, prepare
from running.steps import INTERRUPTED, StepError, showing
from running.system import IS_WINDOWS, become, leave, say


def run(*words: str) -> None:
    match words:
        case ["demo", *arguments]:
            demos.demo(*arguments)
        case ["test", *arguments]:
            checks.run_tests(*arguments)
        case ["lint", *_]:
            checks.lint()
        case ["docs", *options]:
            docs(*options)
        case ["install", *extras]:
            prepare(*(extras or ["serve", "shop", "test", "lint", "docs", "peers"]))
        case ["build", *_]:
            make_venv()
            install_package()
        case _:
            usage.show(sys.stderr)
            sys.exit(2)


def docs(*options: str) -> None:
    match options:
        case []:
            build_site()
        case ["--serve"]:
            docs("--serve", "8000")
        case ["--serve", port] if port.isdecimal():
            build_site()
            become(PYTHON, "-m", "http.server", "--bind", "127.0.0.1", "-d", "build/site", port)
        case ["-h" | "--help"]:
            usage.show(sys.stdout)
        case _:
            usage.show(sys.stderr)
            sys.exit(2)


def build_site() -> None:
    prepare("docs")
    for folder in ("build/site", "build/doctrees"):  # Sphinx checks only what it reads again
        shutil.rmtree(folder, ignore_errors=True)
    sphinx = (PYTHON, "-m", "sphinx", "--quiet", "--fail-on-warning", "--jobs", "auto")
    folders = ("--conf-dir", "docs/site", "--doctree-dir", "build/doctrees", ".", "build/site")
    showing("building the site", *sphinx, *folders)
    print("wrote build/site/index.html")


def main() -> None:
    os.environ.pop("SPANPROOF_VENV", None)  # tests run this script in checkouts of their own
    try:
        run(*sys.argv[1:])
    except StepError as error:
        sys.stderr.write(error.output)
        leave(error.status)
    except OSError as error:
        say(str(error))
        sys.exit(1)
    except KeyboardInterrupt:
        if not IS_WINDOWS:  # a shell stops its script or loop only if the signal has ended us
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            signal.raise_signal(signal.SIGINT)
        sys.exit(INTERRUPTED)


if __name__ == "__main__":
    main()
