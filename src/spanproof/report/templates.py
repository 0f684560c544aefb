"""Fills the template of a page. Each package keeps its markup, style and script in markup/."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from importlib.resources import files
from typing import Any


def read_markup(package: str, name: str) -> str:
    return files(package).joinpath(f"markup/{name}").read_text("utf-8")


def fill_page(package: str, values: Mapping[str, Any]) -> str:
    """The package's page.html.j2, with every value escaped. Imports Jinja."""
    from jinja2 import Environment, FunctionLoader, StrictUndefined

    environment = Environment(
        loader=FunctionLoader(partial(read_markup, package)),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    return environment.get_template("page.html.j2").render(values).rstrip() + "\n"
