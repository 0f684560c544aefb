"""The chart kit: one readable palette, a dark mode in every picture, and the laws of scales."""

from __future__ import annotations

import math
import re
from itertools import pairwise
from xml.etree import ElementTree as ET

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.paths import OURS, ROOT

import spanproof
from spanproof.drawing.charts import palette, shapes
from spanproof.drawing.charts.document import chart
from spanproof.drawing.charts.plot import Plot, Scale
from spanproof.drawing.charts.style import CHART_STYLE
from spanproof.experiments import failures
from spanproof.topics.clocks import svg as clocks
from spanproof.topics.speed.critical import flame
from spanproof.topics.threads.answer import draw_threads
from spanproof.topics.threads.pictures import svg as threads

SOURCE = ROOT / "src/spanproof"
SHOP = ROOT / "examples/shop/recorded/one-clock.jsonl.gz"
COLOUR = re.compile(
    r"(?<![&\w])#(?:[0-9a-f]{3,4}|[0-9a-f]{6}|[0-9a-f]{8})(?![\w(-])"
    r"|\b(?:rgba?|hsla?|oklch)\(\s*[\d.]"
    r"|\b(?:fill|stroke|color|background)(?::\s*|=\")(?:white|black|gr[ae]y|red|green|blue)\b",
    re.IGNORECASE,
)
# The manual has a picture of every other kind, and other tests keep those up to date.
PICTURES = {path.stem: path.read_bytes for path in sorted(ROOT.glob("docs/images/*.svg"))} | {
    "clocks": lambda: clocks.svg(spanproof.skew(SHOP)),
    "flame": lambda: flame.svg(spanproof.critical_path(SHOP)),
    "failures": lambda: failures.svg(
        failures.Matrix([failures.Cell("raft", "loss", {}, 0, is_tested=True)], 3, range(1))
    ),
}


def contrast(*colours):
    """The contrast ratio of WCAG 2."""

    def luminance(colour):
        channels = (byte / 255 for byte in bytes.fromhex(colour[1:]))
        r, g, b = (c / 12.92 if c <= 0.04045 else ((c + 0.055) / 1.055) ** 2.4 for c in channels)
        return 0.2126 * r + 0.7152 * g + 0.0722 * b

    darker, lighter = sorted(map(luminance, colours))
    return (lighter + 0.05) / (darker + 0.05)


def files_with(pattern, *suffixes):
    paths = (path.relative_to(SOURCE) for path in SOURCE.rglob("*") if path.suffix in suffixes)
    return {
        path.as_posix() for path in paths if re.search(pattern, (SOURCE / path).read_text("utf-8"))
    }


@pytest.mark.parametrize("dark", [False, True])
def test_text_is_readable_on_its_backgrounds(dark):
    assert contrast("#777777", "#ffffff") == pytest.approx(4.48, abs=0.01)
    named, tones = palette.colours(dark=dark), ("red", "amber", "green", "blue", "purple")
    pairs = [(a, b) for a in ("ink", "soft", *tones) for b in ("paper", "ground", "band", "grid")]
    pairs += [(text, f"{tone}-soft") for tone in tones for text in (tone, "soft")]
    pairs += [("ink", name) for name in named if name.endswith(("-soft", "mark"))]
    assert [(a, b) for a, b in pairs if contrast(named[a], named[b]) < 4.5] == []


def test_the_page_has_every_colour_in_both_modes():
    blocks = palette.css_variables().split("@media (prefers-color-scheme:dark)")
    for dark, block in zip((False, True), blocks, strict=True):
        assert dict(re.findall(r"--([\w-]+):(#\w+)", block)) == palette.colours(dark=dark)


@pytest.mark.extended
def test_only_the_palette_has_colours():
    assert files_with(COLOUR, ".py", ".js", ".css", ".j2") == {"drawing/charts/palette.py"}


@pytest.mark.integration
def test_only_the_kit_writes_svg_files():
    assert files_with("www.w3.org/2000/svg", ".py") == {"drawing/charts/document.py"}


@pytest.mark.integration
@pytest.mark.parametrize("kind", PICTURES)
def test_every_picture_has_a_dark_mode_and_needs_no_variables(kind):
    root = ET.fromstring(PICTURES[kind]())
    sheet, paper = root.findtext("{*}style"), root.find("{*}rect")
    assert "var(" not in sheet
    assert all(paper.get(side) == root.get(side) for side in ("width", "height"))
    blocks = re.split(r"@media\(prefers-color-scheme:dark\)\{(.*?)\n\}", sheet, flags=re.DOTALL)
    for dark in (False, True):
        rules, named = "".join(blocks[dark::2]), palette.colours(dark=dark)
        assert re.search(rf"\.{paper.get('class')}[^{{]*\{{fill:{named['paper']}", rules)
        assert re.search(rf" text\{{[^}}]*fill:{named['ink']}", rules)
        if kind != "turing-tape":  # a filter darkens its pixels
            assert set(COLOUR.findall(rules)) <= set(named.values())
            assert not any({"fill", "stroke", "style"} & set(e.attrib) for e in root.iter())


def test_styles_affect_only_charts():
    picture = chart(9, 9, "", shapes.circle(1, 1, 1, "stroke-red"), style="a b,.c{x:1}\nd{y:2}")
    sheet = ET.fromstring(picture).findtext("{*}style")
    assert "svg.chart a b,svg.chart .c{x:1}\nsvg.chart d{y:2}" in sheet
    selectors = ",".join(re.findall(r"([^{}]+)\{[^{}]*\}", CHART_STYLE + sheet)).split(",")
    assert all(selector.split()[0] == "svg.chart" for selector in selectors)


def test_a_picture_for_a_page_has_no_inline_style():
    pictures = draw_threads(str(OURS / "concurrency/deadlocks/cases/abba_deadlocked.std"))
    assert "style" not in threads.svg(pictures, standalone=False)


def test_text_is_neither_markup_nor_a_colour():
    name = '</text><g class="fill-nothing"/> var(--nothing) &'
    root = ET.fromstring(chart(9, 9, name, shapes.titled(name, shapes.text(0, 0, name))))
    assert [root.get("aria-label"), *root.find("{*}g").itertext()] == [name] * 3


@given(*[st.floats(allow_nan=False, allow_infinity=False)] * 2, st.floats())
def test_every_value_has_a_place(a, b, value):
    scale = Scale(min(a, b), max(a, b), 10, 110)
    assert math.isfinite(scale.at(value))
    if abs(a - b) > 1e-300:
        assert (scale.at(scale.low), scale.at(scale.high)) == (10, 110)


@given(st.integers(-(10**6), 10**6), st.integers(12, 10**6), st.integers(5, 12))
def test_ticks_are_round_even_and_few(low, length, n_max):
    scale = Scale(low, low + length, 0, 1)
    for ticks in (scale.ticks(n_max), scale.ticks_ns(n_max)):
        (step,) = {b - a for a, b in pairwise(ticks)}
        assert re.fullmatch("[125]0*", str(step))
        assert ticks == list(range(low + -low % step, low + length + 1, step))
        assert len(ticks) <= n_max + 1


def test_a_scale_of_one_value_has_it_in_the_middle():
    scale = Scale(7, 7, 0, 10)
    assert (scale.at(7), scale.ticks(5), scale.ticks_ns(5)) == (5, [7], [7])


def test_steps_have_gaps_where_nothing_is_known():
    plot = Plot(Scale(0, 1, 0, 40), Scale(0, 10, 100, 0))
    assert plot.steps([0, 2, None, 10]) == "M0 100H10V80H20M30 0H40"
