"""Makes the manual's pictures of the page: a server with the shop's spans, as Chromium shows it.

It is separate from generate.py because the pixels depend on the browser and its fonts.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from pathlib import Path
from typing import Final

import spanproof

ROOT: Final = Path(__file__).resolve().parents[1]
RECORDED: Final = ROOT / "examples/shop/recorded"


def main() -> None:
    sys.path.insert(0, str(ROOT))
    from tests.support.browser import CHROMIUM, NAMES, open_page, running_browser, settle
    from tests.support.server import running_server

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=ROOT / "docs/images")
    output = parser.parse_args().folder
    if CHROMIUM is None:
        sys.exit(f"screenshot.py needs one of these on the PATH: {', '.join(NAMES)}")
    with (
        tempfile.TemporaryDirectory() as folder,
        running_server(Path(folder, "store"), "--quiet-time", "1") as server,
        running_browser() as browser,
    ):
        page = open_page(browser)

        def take_picture(name: str, height: int) -> None:
            page.set_viewport_size({"width": 1280, "height": height})
            page.mouse.move(0, 0)
            settle(page)
            page.screenshot(path=output / name)
            print(f"wrote {output / name}")

        page.goto(f"http://127.0.0.1:{server.http}")
        page.set_input_files("input[type=file]", RECORDED / "demo.jsonl.gz")
        page.get_by_text("Dismiss").click()
        storm = page.locator("article", has_text="pattern.retry_storm")
        storm.wait_for()
        page.locator(".banner:not(:has(.unknown))", has_not_text="Not yet checked").wait_for()
        take_picture("page.png", 652)
        storm.get_by_text("Show the span").click()
        page.locator("[aria-level='4']").nth(1).click()
        take_picture("trace.png", 580)
        why = spanproof.why(before=RECORDED / "healthy.jsonl.gz", during=RECORDED / "slow.jsonl.gz")
        (report := Path(folder, "why.html")).write_text(why.html(), "utf-8")
        page.goto(report.as_uri())
        take_picture("why.png", 940)


if __name__ == "__main__":
    main()
