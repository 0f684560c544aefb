"""The page as one file, with its documents inside.

Its policy allows only our script and our style, by their hashes, and no request at all.
"""

from __future__ import annotations

import hashlib
from base64 import b64encode

import msgspec

from spanproof.page.assets import fill_frame, join_modules, read_style
from spanproof.page.documents.embedded import Embedded


def render_page(title: str, text: str, documents: Embedded) -> str:
    """`text` is the report for readers whose browser or CI server runs no script."""
    data = msgspec.json.encode(documents).decode().replace("<", "\\u003c")
    return fill_frame(
        f"{title} · spanproof",
        text,
        f'<meta http-equiv="Content-Security-Policy" content="{content_policy()}">\n'
        f"<style>{read_style()}</style>",
        f'<script type="application/json" id="documents">{data}</script>\n'
        f'<script type="module">{join_modules()}</script>',
    )


def content_policy() -> str:
    return (
        f"default-src 'none'; script-src {_hash(join_modules())}; "
        f"style-src {_hash(read_style())}; img-src data:; base-uri 'none'; form-action 'none'; "
        "require-trusted-types-for 'script'; trusted-types 'none'"
    )


def _hash(text: str) -> str:
    return f"'sha256-{b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"
