"""Templates of statements, URLs and names, in regular expressions."""

from __future__ import annotations

import re

MASK = "\x1a"
_LETTER = "0-9A-Za-z\x80-\U0010ffff"
_UUID = rf"[0-9a-fA-F]{{8}}(?:-[0-9a-fA-F]{{4}}){{3}}-[0-9a-fA-F]{{12}}(?![{_LETTER}])"
_WORD = rf"(?P<uuid>{_UUID})|[{_LETTER}]+"
_QUOTED = r"(?P<quoted>'(?>(?:\\.?|''|[^'\\])*)'?)"
_ESCAPE = r"(?P<escape>(?<=E) *'\\')"
_VERSION = r"(?P<version>/v?[0-9]{1,2}\.[0-9](?=/|\Z))"
_VALUE = r'(?P<value>[=:] *"(?>(?:\\.?|""|[^"\\])*)"?)'
_URL = re.compile(r"(?:[^:/?]*://(?P<host>[^/?#]*))?(?P<path>[^?#]*)(?P<query>[^#]*)", re.DOTALL)


def _masked(text, style):
    def replace(found):
        word, kind = found[0], found.lastgroup
        if kind == "version":
            return word
        if kind == "escape":
            return word[:-3] + MASK
        if kind == "value":
            sign, gap, quoted = re.fullmatch("(.)( *)(.*)", word, re.DOTALL).groups()
            colons.extend(sign * (sign == ":"))
            is_name = len(colons) == 1 if sign == ":" else text[found.end() :].startswith(".")
            kept = re.sub("[0-9]", "", quoted) if style.endswith("shape") else quoted
            return sign + gap + (kept if is_name else MASK)
        digits = len(re.findall("[0-9]", word))
        if kind or re.fullmatch("[0-9a-fA-F]{16,}|REDACTED[0-9]{8}", word):
            return MASK
        if style == "statement" and re.search(r"[a-z][0-9]_[0-9]\Z", text[: found.end()]):
            return word
        if digits == len(word) and (style != "name" or digits >= 4):
            return MASK
        if digits >= 3 and style in {"statement", "url", "url_shape"}:
            return MASK
        return re.sub("[0-9]", "", word) if style.endswith("shape") else word

    colons = []
    pattern = {
        **dict.fromkeys(("statement", "shape"), f"{_ESCAPE}|{_QUOTED}|{_VALUE}|{_WORD}"),
        "url": f"{_VERSION}|{_WORD}",
    }.get(style, _WORD)
    return re.sub(pattern, replace, text, flags=re.DOTALL)


def template(text, style):
    if style not in {"url", "url_shape", "path"}:
        return _masked(text, style)
    host, path, query = _URL.match(text).groups()
    path = path or ("" if host is None else "/")
    if style == "path":
        return path
    keys = re.sub("=[^&]*", "", query)
    return (host or "").rpartition("@")[2] + "".join(
        _masked(part, style) for part in (path, *re.split("(?=&)", keys))
    )
