"""Finds the long random strings that may be keys, for the probe and for all output. Linear time.

`find_random` is the rule. The other functions say where in a text it applies, since a trace's id,
a commit and a folder of a cache look just like keys. node/random_strings.cjs has the same rules,
and tests/probe/test_masks.py compares them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

RANDOM_MIN: Final = 32  # characters: 128 bits in hex, and longer than a ULID or an ObjectId
_ODD_SHARE_MIN: Final = 0.4  # of a run, in pieces that are no words; short ones may seem to be
_WORDS_SHARE_MIN: Final = 0.75  # of an identifier in camel case
_VOWELS_SHARE_MIN: Final = 0.3  # of a language; random letters have 0.23
_KNOWN_FORM: Final = (
    r"(?<![\w-])eyJ[\w-]{8,}\.[\w.-]*"  # a JWT (RFC 7519), also if it was cut
    # The forms of crypt(3):
    r"|\$(?:2[abxy]?|[1567y]|argon2(?:id|i|d)|scrypt|pbkdf2[\w-]{0,10})\$[\w$./+=,-]{16,}"
    r"|\b(?:pbkdf2[_:]sha\d{1,3}|scrypt|SCRAM-SHA-256)[$:][\w$./+=:-]{16,}"  # Django, Werkzeug
    r"|-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----[^-'\"]*"
)
_ROW_ID: Final = (  # a UUID (RFC 9562) or a ULID
    r"(?i)(?<![a-z\d])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[0-7][\da-hjkmnp-tv-z]{25})"
    r"(?![a-z\d])"
)
_MASK: Final = r"REDACTED\d*"
_ESCAPE: Final = r"(?i)%(?:2B|2F|3D)"  # the signs of Base64, as a URL has them
_ALPHABETS: Final = (r"A-Za-z0-9+/_-", r"A-Za-z0-9_-", r"A-Za-z0-9")  # each a part of the last
_FOLDERS: Final = r"(?:/|(?<=\.))(?:(?:[a-z]{3,30}|v\d)/){1,9}"  # of a path, before a token
_WORD: Final = r"[A-Z]?[a-z]{2,}|\d{4,}"
_PRONOUNCEABLE: Final = r"(?i)\d+|(?!.*[^aeiouy]{5})(?=.*[aeiouy]).{3,}|id|of|to|by|in|on|is|at"
_TRACE_ID: Final = r"(?i)trace(?:s|[_.-]?(?:parent|id))?\W{1,6}(?:00-)?$"

_MAY_HAVE: Final = r"(?<![\w+/.$:=,%-])[\w+/.$:=,%-]{32}"
_LONG_WORD: Final = r"""[^\s"'`<>]{32,}"""
_AFTER_METHOD: Final = (  # "GET /a", or with the name of a service between the two
    r"\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) (?:[\w.-]{1,64} )?$"
)
_URL: Final = r"(?i)(?<!file)://|[?&][\w.%\[\]-]{1,64}="
_PATH: Final = r"[(\[]?(?:[\w-]{1,64}(?:\.[\w-]{1,64}){1,8}(?::\d+)?)?/(?![^/]*[A-Z+])[^/]*/"
_SOURCE_FILE: Final = (
    r"[/\\][^/\\]{1,255}\.(?:py|[cm]?[jt]sx?|java|kt|jar|go|rs|rb|php|cs|so)[:\d]*[),\]]*$"
)
_ANY_FILE: Final = r"\.[a-z]\w{0,7}[:\d]*\W*$|^\W?/(?:tmp|var|private|nix)/|/\.\w"
_VALUE_IN_STATEMENT: Final = (  # a name in double quotes comes before a dot, or after a keyword
    r"""(?s)'[^']*'?|--[^\n]*|/\*.*?(?:\*/|$)|[=<>:(,\[]\s?"[^"]*(?:"(?!\.)|$)|"[^"]*"?"""
)
_SQL: Final = r"(?i)\b(?:select|insert|update|delete|create|alter|drop|savepoint|pragma)\b"

_URL_KEY: Final = (
    r"(?i)(?:^|[._])(?:url|uri|referr?er|location|http\.(?:target|path|route)"
    r"|url\.(?:full|path|original|template))$"
)
_QUERY_KEYS: Final = ("url.query", "url.fragment", "spanproof.request.query")
_STATEMENT_KEYS: Final = ("db.query.text", "db.statement")
_DATA_KEY: Final = (
    r"(?i)(?:^|[._])(?:headers?|metadata|parameters?|params|body|form)(?:\.|$)"
    r"|(?:^|[._])(?:message|msg|stack_?trace|stack|error|err|exception|description)$"
)
_ID_KEY: Final = r"(?i)(?:request|correlation|trace|span)[_-]?id$|traceparent$|b3$"

Ranges = Iterator[tuple[int, int]]
"""The start and end of each. They may overlap."""


def find_random(text: str, least: int = RANDOM_MIN) -> Ranges:
    """Each JWT, password hash and private key, and each random run.

    UUIDs and ULIDs are left alone: most are ids of rows, which a reader needs.
    """
    if len(text) < least:
        return
    yield from (found.span() for found in re.finditer(_KNOWN_FORM, text))
    for harmless in (_ROW_ID, _MASK):
        text = re.sub(harmless, lambda found: " " * len(found[0]), text)
    text = re.sub(_ESCAPE, "+++", text)
    seen = set()
    for alphabet in _ALPHABETS:  # a token may be only one part of a path or of a key
        for run in re.finditer(f"[{alphabet}]{{{least},}}={{0,2}}", text):
            if run.span() in seen:
                continue
            seen.add(run.span())
            n_odd = sum(len(one) for one in re.findall("[A-Za-z0-9]+", run[0]) if _is_odd(one))
            if n_odd >= _ODD_SHARE_MIN * len(run[0]):
                folders = re.compile(_FOLDERS).match(text, *run.span())
                yield folders.end() if folders else run.start(), run.end()


def _is_odd(piece: str) -> bool:
    """Whether these letters and digits are neither a number nor made of words."""
    if piece.isdigit():
        return False
    if not (piece.islower() or piece.isupper()):
        words = (one for one in re.findall(_WORD, piece) if re.fullmatch(_PRONOUNCEABLE, one))
        return sum(map(len, words)) < _WORDS_SHARE_MIN * len(piece)
    is_unpronounceable = bool(re.search(r"(?i)[^aeiouy\d]{6}", piece))
    if len(piece) < RANDOM_MIN:  # such as `sha256` and `20240103T1200Z`
        return is_unpronounceable or len(re.findall("[A-Za-z]+", piece)) > 2
    if len(set(piece)) < 4:  # a filler
        return False
    lacks_vowels = len(re.findall("(?i)[aeiouy]", piece)) < _VOWELS_SHARE_MIN * len(piece)
    return is_unpronounceable or lacks_vowels or not piece.isalpha()


def find_between(text: str, start: int, end: int, least: int = RANDOM_MIN) -> Ranges:
    """In a part of a text. The id of a trace stays, if the word before it says that it is one."""
    for first, last in find_random(text[start:end], least):
        is_id = re.fullmatch(r"[\da-f]{32}|00-[\da-f-]{52}", text[start + first : start + last])
        if not (is_id and re.search(_TRACE_ID, text[max(start + first - 24, 0) : start + first])):
            yield start + first, start + last


def find_in_url(text: str, start: int = 0, end: int | None = None) -> Ranges:
    """In each segment of its path, and in each part of its query and its fragment."""
    end = len(text) if end is None else end
    query = re.compile("[?#]|$").search(text, start, end)
    middle = query.start() if query else end
    for part in re.compile("[^/]{32,}").finditer(text, start, middle):
        yield from find_between(text, *part.span())
    for part in re.compile("[^?#&]{32,}").finditer(text, middle, end):
        yield from find_between(text, *part.span())


def find_in_text(text: str, *, is_data: bool) -> Ranges:
    """In its URLs and their paths. If it `is_data`, such as a message, also outside those.

    Other texts are names, or sentences of ours. The paths of files stay.
    """
    if not re.search(_MAY_HAVE, text):
        return
    if is_data:  # a private key has several lines
        yield from (found.span() for found in re.finditer(_KNOWN_FORM, text))
    for token in re.finditer(_LONG_WORD, text):
        before = text[max(token.start() - 80, 0) : token.start()]
        if re.search(_URL, token[0]) or ("/" in token[0] and re.search(_AFTER_METHOD, before)):
            yield from find_in_url(text, *token.span())
        elif re.search(_SOURCE_FILE if is_data else _ANY_FILE, token[0]):
            continue
        elif re.match(_PATH, token[0]) or (token[0].startswith("/") and not is_data):
            yield from find_in_url(text, *token.span())
        elif is_data:  # Base64 has slashes too
            yield from find_between(text, *token.span())


def find_in_statement(text: str) -> Ranges:
    """In its values and comments. Names can be long and odd too, as those of temporary tables."""
    if not re.search(_MAY_HAVE, text):
        return
    if not re.search(_SQL, text):  # a command of Redis or MongoDB
        yield from find_between(text, 0, len(text))
        return
    for token in re.finditer(_VALUE_IN_STATEMENT, text):
        if not token[0].startswith('"'):
            yield from find_between(text, *token.span())


def find_in_attribute(key: str, text: str) -> Ranges:
    """Its key says what it holds. Unknown ones stay, since most are ids, versions or files."""
    if key.startswith("code.") or key == "db.namespace":  # the paths of files
        return iter(())
    if key in _QUERY_KEYS:
        return find_between(text, 0, len(text))
    if key in _STATEMENT_KEYS:
        return find_in_statement(text)
    if re.search(_URL_KEY, key):
        return find_in_url(text)
    return find_in_text(text, is_data=is_searched_whole(key))


def is_searched_whole(key: str) -> bool:
    """Whether this attribute holds a URL, a statement, a header, a body or a message."""
    if key in _QUERY_KEYS or key in _STATEMENT_KEYS or re.search(_URL_KEY, key):
        return True
    return bool(re.search(_DATA_KEY, key)) and not re.search(_ID_KEY, key)
