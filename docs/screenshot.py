"""Makes the manual's pictures of HTML reports, as Chromium shows them.

It is separate from generate.py because the pixels depend on the browser and its fonts.
"""

from __future__ import annotations

import argparse
import contextlib
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

import spanproof

ROOT: Final = Path(__file__).resolve().parents[1]
RECORDED: Final = "examples/shop/recorded/{}.jsonl.gz"
PICTURES: Final = {  # name: the size of the window, and the report
    "report": ("1280,746", lambda: spanproof.check(RECORDED.format("demo"))),
    "why": (
        "1280,1060",
        lambda: spanproof.why(before=RECORDED.format("healthy"), during=RECORDED.format("slow")),
    ),
}
BROWSERS: Final = ("chromium", "chromium-browser", "google-chrome")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", nargs="?", type=Path, help="default: in docs/images")
    parser.add_argument("--of", choices=PICTURES, default="report")
    args = parser.parse_args()
    output = (args.output or ROOT / f"docs/images/{args.of}.png").resolve()
    window, make_report = PICTURES[args.of]
    browser = next(filter(None, map(shutil.which, BROWSERS)), None)
    if browser is None:
        sys.exit(f"screenshot.py needs one of these on the PATH: {', '.join(BROWSERS)}")
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(ROOT):
        report, picture = Path(folder, "report.html"), Path(folder, "report.png")
        report.write_text(make_report().html(), "utf-8")
        options = (
            *("--headless", "--hide-scrollbars", "--disable-background-networking"),
            "--no-sandbox",  # which fails in containers; the page is our own
            f"--user-data-dir={folder}/profile",
            f"--window-size={window}",
            f"--screenshot={picture}",
        )
        command = [browser, *options, report.as_uri()]
        subprocess.run(command, check=True, capture_output=True, timeout=120)  # noqa: S603 - our own arguments
        shutil.copyfile(picture, output)
    print(f"wrote {output}")


if __name__ == "__main__":
    main()
