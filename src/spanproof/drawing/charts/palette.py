"""Every colour of the page and of SVG files, for light and for dark screens."""

from __future__ import annotations

from typing import Final

N_SERIES: Final = 9
"""The number of colours for services and series: `c0` to `c8`."""
_TINT: Final = 0.27  # the share of `c0` in `c0-soft`; the rest is paper
_COLOURS: Final = {
    # Backgrounds and lines.
    "paper": ("#ffffff", "#171a20"),
    "ground": ("#f5f6f8", "#0f1115"),
    "band": ("#f6f7f9", "#1d2128"),
    "grid": ("#e9ecf0", "#242931"),
    "line": ("#dde1e7", "#2d333d"),
    "muted": ("#b7bec8", "#59626f"),
    "mark": ("#fff3bf", "#4a4012"),
    # Text, with a contrast of 4.5 (WCAG AA) on paper, ground, band and its own `-soft` colour.
    "ink": ("#1b1f27", "#e7eaef"),
    "soft": ("#5b6472", "#9aa4b2"),
    "red": ("#c4162a", "#ff6b78"),
    "red-soft": ("#fdecee", "#3a1a1f"),
    "amber": ("#8a5a00", "#f0b94a"),
    "amber-soft": ("#fff4d9", "#35290f"),
    "green": ("#0b7048", "#4cc38a"),
    "green-soft": ("#e4f6ed", "#12301f"),
    "blue": ("#1f5fbf", "#7fb0ff"),
    "blue-soft": ("#e8f0fc", "#16263f"),
    "purple": ("#7b3fc4", "#c09bff"),
    "purple-soft": ("#f2ebfb", "#2b2142"),
    # Services and series, distinct with any kind of colour vision (after Okabe and Ito, 2008,
    # and Tol). Red is left to violations. These are not for text.
    "c0": ("#0072b2", "#3d9bdb"),
    "c1": ("#e69f00", "#e8a925"),
    "c2": ("#009e73", "#2bb98d"),
    "c3": ("#cc79a7", "#d98cb6"),
    "c4": ("#56b4e9", "#7cc6f2"),
    "c5": ("#999933", "#b3b34d"),
    "c6": ("#7b5cc4", "#9f86e0"),
    "c7": ("#8c6d4f", "#b08f6e"),
    "c8": ("#8a929e", "#a3abb7"),
}


def colours(*, dark: bool) -> dict[str, str]:
    """The colours by name. `c0-soft` to `c8-soft` are fills on which ink can be read."""
    named = {name: pair[dark] for name, pair in _COLOURS.items()}
    return named | {f"c{i}-soft": _tint(named[f"c{i}"], named["paper"]) for i in range(N_SERIES)}


def rgb(name: str) -> tuple[int, int, int]:
    """A light colour, for pictures made of pixels."""
    red, green, blue = bytes.fromhex(_COLOURS[name][0][1:])
    return red, green, blue


def css_variables() -> str:
    """The palette as custom properties of a page, such as `--ink`."""
    light, dark = (
        ";".join(f"--{name}:{colour}" for name, colour in colours(dark=mode).items())
        for mode in (False, True)
    )
    return f":root{{{light}}}\n@media (prefers-color-scheme:dark){{:root{{{dark}}}}}\n"


def _tint(colour: str, paper: str) -> str:
    pairs = zip(bytes.fromhex(colour[1:]), bytes.fromhex(paper[1:]), strict=True)
    return "#" + bytes(round(_TINT * a + (1 - _TINT) * b) for a, b in pairs).hex()
