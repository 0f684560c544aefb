"""Names the endpoints below a catch-all route, where a library dispatches by itself.

node/routes.cjs has the same rules, and tests/probe/test_routes.py compares them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

# The last part of a route: `<path:rest>`, `{rest:path}`, `{rest:.*}` or `*rest`. A regular
# expression of Django, and a route of aiohttp or Litestar, keeps only its parameter's name.
_CATCH_ALL: Final = (
    r"(.*)/(?:<path:(\w+)>|[<{](\w+):(?:path|\.[*+])[>}]|\*(\w*)|[<{](\w*path|rest|tail)[>}])/?"
)
# A parameter with another name, such as `page` or `object_id`, says that it is a value.
_OF_ENDPOINT: Final = (
    r"(?i)_*(|p|a(ll|ny)|catch_?all|params|r(est|emainder|oute)|s(egments|plat)|tail|wildcard"
    r"|action|endpoint|method|proxy|.*(api|auth|rpc)|(api|full|rest_of|sub|url)?_?path(_?name)?)s?"
)
_OF_API: Final = r"(?i)api|auth|rpc|v\d+"
_OF_CONTENT: Final = (
    r"(?i)_*(article|asset|attachment|avatar|blob|blog|content|doc|document|download|file|image|img"
    r"|media|object|page|post|public|raw|static|storage|upload|wiki)s?"
)
_FILE: Final = (
    r"(?i)\.(avif|css|csv|gif|html?|ico|jpe?g|m?js|json|map|md|mp[34]|pdf|php|png|svg|ttf|txt|wasm"
    r"|web\w+|woff2?|xml|zip)$"
)
# No digit, unless it is a word such as `v2`, `oauth2`, `i18n` or `2fa`.
_WORD: Final = r"(?ai)[a-z_.:$-]{1,60}|[a-z]{1,20}\d\d?[a-z]{0,20}|v\d\.\d|2fa"
_PARAMETER: Final = r"[<{*]"
_NAMES_MAX: Final = 50
_SEGMENTS_MAX: Final = 6

_names: Final[dict[str, set[str]]] = {}  # by route


def expand_catch_all(route: str, path: str, status: int, content_type: str) -> str:
    """`/api/<path:rest>` becomes `/api/books/{id}`. A route of files or pages stays as it is."""
    if (prefix := _find_prefix(route)) is None:
        return route
    fixed = _split(prefix)
    below = _list_below(fixed, _split(path))
    is_html = status == 200 and content_type.lower().startswith("text/html")
    if status == 404 or not 0 < len(below) <= _SEGMENTS_MAX or _is_content(fixed, path, is_html):
        return route
    name = "/".join([prefix, *(one if re.fullmatch(_WORD, one) else "{id}" for one in below)])
    names = _names.setdefault(route, set())
    if len(names) < _NAMES_MAX:
        names.add(name)
    return name if name in names else route


@lru_cache(1024)
def _find_prefix(route: str) -> str | None:
    """Return the route without its catch-all, or None if it has none that can hide endpoints."""
    found = re.fullmatch(_CATCH_ALL, route)
    return found[1] if found and re.fullmatch(_OF_ENDPOINT, found[found.lastindex or 0]) else None


def _is_content(fixed: list[str], path: str, is_html: bool) -> bool:
    """Flask and Django call any text HTML, so that is no sign of a page within an API."""
    is_page = is_html and not any(re.fullmatch(_OF_API, part) for part in fixed)
    return bool(is_page or re.search(_FILE, path) or re.fullmatch(_OF_CONTENT, "".join(fixed[-1:])))


def _list_below(fixed: list[str], segments: list[str]) -> list[str]:
    """Return the segments of the path after those of the route. A base path may come first."""
    for start in range(len(segments) - len(fixed)):
        pairs = enumerate(fixed, start)
        if all(part == segments[at] or re.search(_PARAMETER, part) for at, part in pairs):
            return segments[start + len(fixed) :]
    return []


def _split(path: str) -> list[str]:
    return [*filter(None, path.split("/"))]
