"""Makes the search keep "N+1" as one word. By default it would search for "N" alone."""

from __future__ import annotations

import re

from sphinx.application import Sphinx
from sphinx.search.en import SearchEnglish


class _English(SearchEnglish):
    """Splits pages, and queries in the browser, by the same rule."""

    js_splitter_code = (
        r"var splitQuery = (query) => query.match(/[\p{L}\p{N}_]+(?:\+\d+)?/gu) ?? [];"
    )

    def split(self, input: str) -> list[str]:  # noqa: A002 - Sphinx's name
        return re.findall(r"\w+(?:\+\d+)?", input)


def setup(app: Sphinx) -> dict[str, bool]:
    app.add_search_language(_English)
    return {"parallel_read_safe": True}
