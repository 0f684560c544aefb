"""A browser for each module, and for each test a page whose console must stay free of errors."""

import pytest
from tests.support.browser import CHROMIUM, PATIENCE_MS, open_page, running_browser
from tests.support.viewer import AXE


@pytest.fixture(scope="module")
def browser():
    """Not for the whole session: Playwright occupies this thread's event loop."""
    if not CHROMIUM or not AXE.exists():
        pytest.skip("install Chromium, and run npm install")
    from playwright.sync_api import expect

    expect.set_options(timeout=PATIENCE_MS)
    with running_browser() as browser:
        yield browser


@pytest.fixture
def page(browser):
    page = open_page(browser)
    yield page
    page.close()
    assert page.errors == []
