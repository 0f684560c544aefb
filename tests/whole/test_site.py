"""The site that Sphinx builds: its strictness, its Python API, its files and its search."""

from __future__ import annotations

import inspect
import os
import re
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from typing import get_overloads
from urllib.parse import quote_plus, unquote, urlsplit

import pytest
from tests.support.browser import CHROMIUM, open_page, running_browser
from tests.support.docs import import_script
from tests.support.paths import ROOT

pytestmark = pytest.mark.extended

bs4 = pytest.importorskip("bs4", reason="install the site's libraries with ./run install docs")
pytest.importorskip("sphinx", reason="install the site's libraries with ./run install docs")


def build(source: Path, into: Path, *options: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "sphinx", "--quiet", "--fail-on-warning", *options]
    command += ["-c", ROOT / "docs/site", "-d", into / "doctrees", source, into / "site"]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def parse(page: Path):
    return bs4.BeautifulSoup(page.read_text("utf-8"), "html.parser")


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The one that CI has built with `./run docs`, or a new one."""
    if built := os.environ.get("SPANPROOF_SITE"):
        return Path(built).resolve(strict=True)
    folder = tmp_path_factory.mktemp("built")
    done = build(ROOT, folder)
    assert done.returncode == 0, done.stderr
    return folder / "site"


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ("[a](other.md#a-heading) [b](#title) [c](file.py)", ""),
        ("[a](absent.md)", "absent"),
        ("[a](other.md#absent)", "absent"),
        ("[a](#absent)", "absent"),
        ("[a](absent.py)", "absent.py"),
        ("![a](absent.svg)", "absent.svg"),
    ],
    ids=["intact", "page", "anchor", "own-anchor", "file", "picture"],
)
def test_a_broken_link_fails_the_build(tmp_path: Path, text: str, warning: str) -> None:
    source = tmp_path / "source"
    source.mkdir()
    (source / "README.md").write_text(f"# Title\n\n{text}\n\n```{{toctree}}\nother\n```\n")
    (source / "other.md").write_text("# Other\n\n## A heading\n")
    (source / "file.py").write_text("")
    done = build(source, tmp_path, "-D", "root_doc=README")
    assert (done.returncode != 0) == bool(warning), done.stderr
    assert warning in done.stderr


def test_every_public_name_has_a_signature_and_a_docstring(site: Path) -> None:
    public, missing = import_script("public"), []
    for file in public.PAGES:
        page = parse(site / "docs/reference" / file.replace(".md", ".html"))
        entries = {
            prefix.get_text() + entry.select_one(".descname").get_text(): entry
            for entry in page.select("dt.sig")
            if (prefix := entry.select_one(".descclassname"))
        }
        for path, names in public.modules(file).items():
            for name in names:
                value, entry = getattr(import_module(path), name), entries.get(f"{path}.{name}")
                if inspect.ismodule(value):
                    assert f"{path}.{name}" in public.modules(file)
                elif entry is None:
                    missing.append(f"{path}.{name}: entry")
                else:
                    missing += (f"{path}.{name}: {part}" for part in lacking(entry, value))
    assert missing == []


def lacking(entry, value: object) -> list[str]:
    """Which of an object's parameters and docstring its entry does not show."""
    has_docstring = entry.find_next_sibling("dd").select_one(":scope > .docstring")
    found = [] if has_docstring else ["docstring"]
    function = value.__init__ if inspect.isclass(value) else value
    if inspect.isfunction(function) and function.__module__.startswith("spanproof"):
        shown = {name.get_text() for name in entry.select(".sig-param > .n:first-of-type")}
        shown |= {name.get_text() for name in entry.select(".sig-param > .o + .n")}
        last = (get_overloads(function) or [function])[-1]  # each overload has an entry
        found += sorted(inspect.signature(last).parameters.keys() - shown - {"self"})
    return found


def test_the_site_needs_no_other_host_and_has_every_file_it_links_to(site: Path) -> None:
    pages = list(site.rglob("*.html"))
    assert len(pages) > 150
    for page in pages:
        for tag, address in re.findall(
            r'<(\w+)\b[^<>]*? (?:href|src)="([^"]*)"', page.read_text("utf-8")
        ):
            parts = urlsplit(address)
            if parts.scheme or parts.netloc:
                assert tag == "a", (page, address)
            elif parts.path:
                assert (page.parent / unquote(parts.path)).is_file(), (page, address)
    for sheet in site.rglob("*.css"):
        assert not re.search(r"""(url\(|@import )["']?(https?:)?//""", sheet.read_text("utf-8"))


def test_the_site_publishes_no_script_of_the_generator(site: Path) -> None:
    scripts = {path.read_bytes() for path in (ROOT / "docs").rglob("*.py")}
    assert [path for path in site.rglob("*.py") if path.read_bytes() in scripts] == []


@pytest.mark.skipif(not CHROMIUM, reason="install Chromium")
def test_the_search_ranks_the_right_page_near_the_top(site: Path) -> None:
    with running_browser() as browser:
        page = open_page(browser)
        for query, wanted in {
            "N+1": {"docs/requests.html", "docs/findings/pattern.n_plus_one.html"},
            "deadlock": {"docs/hangs.html", "docs/races.html"},
            "unknown": {"docs/verdicts.html"},
        }.items():
            page.goto(f"{(site / 'search.html').as_uri()}?q={quote_plus(query)}")
            links = page.locator("ul.search > li > a")
            assert wanted <= {urlsplit(links.nth(i).get_attribute("href")).path for i in range(4)}
