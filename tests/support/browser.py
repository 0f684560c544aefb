"""Chromium, driven by Playwright: for tests, benchmarks and the manual's pictures."""

import os
import shutil
from contextlib import closing, contextmanager

NAMES = ("chromium", "chromium-browser", "google-chrome")
CHROMIUM = next(filter(None, map(shutil.which, NAMES)), None)
PATIENCE_MS = 120_000


@contextmanager
def running_browser():
    """It resolves no host name, so it reaches nothing but the addresses that it is given."""
    from playwright.sync_api import sync_playwright

    is_root = hasattr(os, "geteuid") and os.geteuid() == 0  # for whom the sandbox does not start
    options = ["--disable-gpu", "--disable-quic", "--no-proxy-server"]
    options.append("--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=CHROMIUM, chromium_sandbox=not is_root, args=options
        )
        with closing(browser):
            yield browser


def open_page(browser, width=1280, height=800, **options):
    """A page whose `errors` collects those of its console and its scripts."""
    page = browser.new_page(viewport={"width": width, "height": height}, **options)
    page.set_default_timeout(PATIENCE_MS)
    page.errors = []
    page.on("pageerror", lambda error: page.errors.append(error.stack or str(error)))
    page.on("console", lambda line: line.type == "error" and page.errors.append(line.text))
    return page


def settle(page):
    """Wait until the view has its data, and its charts have been drawn for their width."""
    frames = "async () => { for (const _ of '123') await new Promise(requestAnimationFrame); }"
    page.evaluate(frames)
    page.wait_for_selector("main:not([aria-busy]):not(:has(progress:not([hidden])))")
    page.evaluate(frames)
