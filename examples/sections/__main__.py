"""`./run demo theory`: make a trace for each section of the framework document, and check it.

Run it in the project's root, as `python -m examples.sections`. docs/theory.md lists the sections.
"""

import os
import shutil
import sys
from base64 import b64encode
from pathlib import Path

from examples.sections import computation, distribution
from examples.sections.commands import FOLDER, CommandError, Commands, Outcome, Section
from jinja2 import Environment

SECTIONS = computation.SECTIONS + distribution.SECTIONS
PAGE = Path(f"{FOLDER}.html")


def run_section(section: Section) -> Outcome:
    commands = Commands()
    try:
        return Outcome(section, tuple(section.run(commands)), commands, has_failed=False)
    except CommandError as error:
        commands.pictures.clear()
        return Outcome(section, tuple(f"error: {error}".splitlines()), commands, has_failed=True)


def embed(picture: Path) -> str:
    """Return a URL that holds the picture. Inline SVGs would share their styles."""
    return "data:image/svg+xml;base64," + b64encode(picture.read_bytes()).decode()


def write_page(outcomes: list[Outcome]) -> None:
    source = Path(__file__).with_name("page.html").read_text("utf-8")
    template = Environment(autoescape=True, trim_blocks=True).from_string(source)
    PAGE.write_text(template.render(outcomes=outcomes, embed=embed), "utf-8")


def main() -> int:
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        del os.environ[name]  # or the recorders would sample their spans, or send them elsewhere
    PAGE.unlink(missing_ok=True)
    shutil.rmtree(FOLDER, ignore_errors=True)
    Path(FOLDER).mkdir(parents=True)
    print("Each section makes a trace and checks it. Some systems have a bug on purpose.\n")
    outcomes = []
    for section in SECTIONS:
        print(section.number, section.subject, flush=True)
        outcomes.append(outcome := run_section(section))
        for sentence in outcome.sentences:
            print(f"      {sentence}")
    write_page(outcomes)
    if failed := [outcome.section.number for outcome in outcomes if outcome.has_failed]:
        print(f"\nThese sections could not be run: {', '.join(failed)}")
    print(f"\nwrote {PAGE}, with the pictures and the commands; the traces are in {FOLDER}/")
    return 2 if failed else 0


if __name__ == "__main__":
    sys.stdout.reconfigure(errors="backslashreplace")  # for π, in a terminal that lacks it
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
