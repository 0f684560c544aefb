"""Makes the manual's pictures of the page: the shop and a Django application, in Chromium.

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
FAULTS: Final = "n-plus-one,retry-storm,lost-context,small-pool,abandoned"


def main() -> None:
    sys.path.insert(0, str(ROOT))
    from tests.support.applications import fix_django, run_shop, running_django
    from tests.support.browser import CHROMIUM, NAMES, open_page, running_browser, settle
    from tests.support.viewer import follow

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=ROOT / "docs/images")
    output = parser.parse_args().folder
    if CHROMIUM is None:
        sys.exit(f"screenshot.py needs one of these on the PATH: {', '.join(NAMES)}")
    with (
        tempfile.TemporaryDirectory() as folder,
        running_django(library := Path(folder, "library")) as (port, open_books),
        running_browser() as browser,
    ):
        page = open_page(browser)

        def take_picture(name: str, height: int) -> None:
            page.set_viewport_size({"width": 1280, "height": height})
            page.mouse.move(0, 0)
            settle(page)
            page.screenshot(path=output / name)
            print(f"wrote {output / name}")

        page.goto(address := f"http://127.0.0.1:{port}")
        run_shop(FAULTS, Path(folder, "shop"), address)
        for _ in range(6):
            open_books()
        follow(page, "N+1 query in GET /books")
        page.get_by_text("6 of 6").wait_for()
        take_picture("finding.png", 860)
        fix_django(library, open_books)
        follow(page, "Findings", "nav")
        page.get_by_text("21 → 1").wait_for()
        take_picture("page.png", 620)
        follow(page, "Retry storm")
        follow(page, "Show the span")
        take_picture("trace.png", 720)
        page.goto(f"{address}/#/requests?q=checkout")
        page.locator(".within").first.wait_for()
        take_picture("requests.png", 560)
        page.goto(f"{address}/#/endpoint?service=catalogue&operation=GET+/reviews")
        take_picture("endpoint.png", 760)
        why = spanproof.why(before=RECORDED / "healthy.jsonl.gz", during=RECORDED / "slow.jsonl.gz")
        (report := Path(folder, "why.html")).write_text(why.html(), "utf-8")
        page.goto(report.as_uri())
        take_picture("why.png", 940)


if __name__ == "__main__":
    main()
