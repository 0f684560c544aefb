"""The page as one file, with its documents inside.

Its policy allows only our script and our style, by their hashes, and no request at all.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
from base64 import b64encode
from functools import cache
from typing import Final

import msgspec

from spanproof.page.assets import ENTRY, fill_frame, read_modules, read_style
from spanproof.page.documents.embedded import Embedded

_JSDOC: Final = re.compile(r"^ */\*\*(?:(?!\*/).)*\*/\n", re.MULTILINE | re.DOTALL)
_IMPORT: Final = re.compile(r'^import (\{[\w\s,]*\}) from "([\w./-]+)";$', re.MULTILINE)
_EXPORT: Final = re.compile(
    r"^export ((?:async function|function|class|const) (\w+))", re.MULTILINE
)


def render_page(title: str, text: str, documents: Embedded) -> str:
    """`text` is the report for readers whose browser or CI server runs no script."""
    data = msgspec.json.encode(documents).decode().replace("<", "\\u003c")
    return fill_frame(
        f"{title} · spanproof",
        text,
        f'<meta http-equiv="Content-Security-Policy" content="{content_policy()}">\n'
        f"<style>{read_style()}</style>",
        f'<script type="application/json" id="documents">{data}</script>\n'
        f'<script type="module">{_join_modules()}</script>',
    )


def content_policy() -> str:
    return (
        f"default-src 'none'; script-src {_hash(_join_modules())}; "
        f"style-src {_hash(read_style())}; img-src data:; base-uri 'none'; form-action 'none'; "
        "require-trusted-types-for 'script'; trusted-types 'none'"
    )


def _hash(text: str) -> str:
    return f"'sha256-{b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


@cache
def _join_modules() -> str:
    """One script in which each module is a block, after those that it imports.

    A file cannot import from itself. The modules therefore use only named imports without
    cycles, and export only declarations.
    """
    blocks: dict[str, str] = {}

    def add(path: str) -> str:
        def resolve(match: re.Match[str]) -> str:
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), match[2]))
            return f"const {match[1]} = {add(target)};"

        name = f'modules["{path}"]'
        if path not in blocks:
            source = _IMPORT.sub(resolve, _JSDOC.sub("", read_modules()[path]))
            exports = ", ".join(match[2] for match in _EXPORT.finditer(source))
            body = _EXPORT.sub(r"\1", source)
            blocks[path] = f"{{\n{body}{name} = {{ {exports} }};\n}}\n"
        return name

    add(ENTRY)
    return "\nconst modules = {};\n" + "".join(blocks.values())
