"""What looks like a credential in a span, and text with those hidden. Patterns take linear time.

Those in database statements are found by statement_secrets.py, and the keys that only look random
by probe/random_strings.py.

Sources: OpenTelemetry's semantic conventions for `url.full`; RFC 6750, sections 2.1 and 2.3.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from spanproof.findings.secret_words import judge_column
from spanproof.findings.statement_secrets import binds_secret, find_secrets, is_value
from spanproof.probe.random_strings import (
    find_in_attribute,
    find_in_text,
    find_random,
    is_searched_whole,
)
from spanproof.vocabulary.calls import PEER, RECORDED_VALUES, STATEMENT

HIDDEN: Final = "REDACTED"  # as the semantic conventions write it
_TOKEN_MIN: Final = 8  # characters
_HEADER: Final = (
    r"(?i)(?:^|\.)(?:headers?|metadata)\.(?:(?:proxy.)?authorization|(?:set.)?cookie"
    r"|(?:x.)?(?:\w+[-_])?(?:api.?key|(?:auth|access|private|security|vault).token))$"
)
_LOGIN_NAMES: Final = r"passw(?:or)?d|pwd"
_KEY_NAMES: Final = (
    r"(?:(?:access|refresh|id|o?auth|api|private|session|bearer|x-amz-security)[_-]?)?token"
    r"|(?:x-)?(?:api|access|secret|private|subscription|account|sharedaccess)[_-]?key"
    r"|(?:(?:client|api|app)[_-]?)?secret|x-(?:amz|goog)-signature"
)
_AUTH_NAMES: Final = r"(?:[\w-]{0,40}[_-])?auth|authorization|[\w-]{0,40}jwt"
_CHARACTER: Final = r"""[^\s&;#"'<>\\]"""
_WORD: Final = r"""[^\s&;#"'<>\\,)]"""  # outside a URL
_QUOTED: Final = r"""'[^']{1,200}+'|"[^"]{1,200}+"|\{[^}]{1,200}+\}"""
_AT_HOST: Final = r"@(?!sha256:)(?=[\w\[/])"


class _Shape(NamedTuple):
    """`pattern` has the group `value`. A finding names the shape, or else its group `name`."""

    stems: tuple[str, ...]  # in lower case; a text that matches has one
    pattern: str
    name: str = ""


_SHAPES: Final = (
    _Shape(
        ("@",),
        rf"://[^\s/:?#]{{0,200}}+:(?P<value>[^\s/@?#]++(?>(?:@[^\s/@?#]++(?=@))*)){_AT_HOST}",
        "the password",
    ),
    _Shape(("passw", "pwd"), rf"(?i)(?<=[?&#])(?P<name>{_LOGIN_NAMES})=(?P<value>{_CHARACTER}++)"),
    _Shape(  # in a connection string
        ("passw", "pwd"),
        rf"(?i)(?<![^;\s])(?P<name>{_LOGIN_NAMES})(?:=| = (?=\S*+(?<=[;'])|\S++$))"
        rf"(?P<value>{_QUOTED}|{_WORD}++)",
    ),
    _Shape(
        ("token=", "key=", "secret=", "signature="),
        rf"(?i)(?<![^?&;#])(?P<name>{_KEY_NAMES})=(?P<value>{_CHARACTER}{{{_TOKEN_MIN},}}+)",
    ),
    _Shape(("key=",), r"(?<![^?&])(?P<name>key)=(?P<value>AIza[\w-]{16,}+)"),  # Google's API keys
    _Shape(  # Telegram's; a label has masked the number
        ("/bot", "/{id}:"),
        r"/(?:bot\d*+|(?:bot)?\{id\})(?::|%3A)(?P<value>[\w{}-]{25,}+|REDACTED\d{8})",
        "the bot's token",
    ),
)
_RANDOM: Final = r"(?=[a-zA-Z._-]*+\d)"  # what follows has a digit, which few words have
_IN_MAP: Final = (  # as JSON, Python or Node prints one
    r"""(?i)(?:(?<=['"])|(?<=[{{,] ))(?:{names})['"]?: ?\[?"""
    r"""(?P<quote>['"])(?=(?:(?!(?P=quote))[^\\]|\\.){{{least}}})"""
    r"""(?P<value>(?>(?>(?:[^\\'"]++|(?!(?P=quote))['"]|\\.){{1,1000}})*))(?P=quote)"""
)
_STRING: Final = r"""(?P<quote>['"])(?P<value>[^'"\n]{1,200}+)(?P=quote)"""
_IN_MESSAGES: Final = (  # these are only hidden
    _Shape(
        ("bearer", "basic"), rf"(?i)\b(?:Bearer|Basic)\s{_RANDOM}(?P<value>[\w.~+/-]{{16,}}+=*+)"
    ),
    _Shape(
        ("passw", "pwd", "token=", "key=", "secret="),
        rf"(?i)(?:{_LOGIN_NAMES}|(?<![a-z])(?<!page_)(?:{_KEY_NAMES}))={_RANDOM}"
        rf"(?P<value>{_WORD}{{{_TOKEN_MIN},}}+)",
    ),
    _Shape(
        ("@",),
        rf"(?<![^\s'\"(])(?!mailto|sips?:)[\w.-]++:{_RANDOM}(?P<value>[\w.~+-]{{12,}}+){_AT_HOST}",
    ),
    _Shape(("@",), rf"://{_RANDOM}(?P<value>[\w-]{{20,}}+){_AT_HOST}"),  # a token as the user
    _Shape(("sig=",), rf"(?<![^?&])sig=(?P<value>{_CHARACTER}{{{_TOKEN_MIN},}}+)"),  # Azure's URLs
    _Shape(  # however short, since it may be a password
        ("auth=", "authorization=", "jwt="),
        rf"(?i)(?<![^?&;#])(?:{_AUTH_NAMES})=(?:(?:Bearer|Basic) )?(?P<value>{_CHARACTER}++)",
    ),
    _Shape(  # in a URL that is itself the value of a parameter
        ("auth%3d", "authorization%3d", "jwt%3d"),
        rf"(?i)%(?:3F|26)(?:{_AUTH_NAMES})%3D(?!%26)"
        rf"(?P<value>{_CHARACTER}+?)(?=%26|(?!{_CHARACTER}))",
    ),
    _Shape(("authorization",), r"(?i)authorization: Token (?P<value>[\w.~+/-]{16,}+=*+)"),
    _Shape(  # in source code
        ("passw", "pwd", "token", "key", "secret"),
        rf"(?i)(?:{_LOGIN_NAMES}|(?<![a-z])(?<!page_)(?:{_KEY_NAMES})"
        rf"""(?= ?= ?['"][^'"]{{{_TOKEN_MIN}}})) ?= ?{_STRING}""",
    ),
    _Shape(("password", "identified by"), rf"(?i)\b(?:password|identified by) {_STRING}"),  # SQL
    _Shape(("password $$",), r"(?i)\bpassword \$\$(?P<value>[^$]{1,200}+)"),
    _Shape(("auth ",), r"(?:^|(?<=[·→:] ))AUTH (?:default )?(?P<value>[^\s,;]{4,}+)"),  # of Redis
    _Shape(("hooks.slack",), r"hooks\.slack\.com/services/[\w{}]++/[\w{}]++/(?P<value>\w{16,}+)"),
    _Shape(  # in a command, or in the list of its arguments
        ("--",),
        rf"""(?i)(?<![\w-])--(?:{_LOGIN_NAMES}|{_KEY_NAMES})(?:[ =]|", ")(?!-)"""
        rf"(?P<value>{_WORD}++)",
    ),
    _Shape(("cookie: ",), r"""(?i)\bcookie: (?P<value>[\w.-]++=[^\n'"\\]++)"""),
    _Shape(("passw", "pwd"), _IN_MAP.format(names=_LOGIN_NAMES, least=1)),
    _Shape(
        ("token", "key", "secret", "authorization", "cookie"),
        _IN_MAP.format(names=f"{_KEY_NAMES}|authorization|(?:set-)?cookie", least=_TOKEN_MIN),
    ),
)
STEMS: Final = tuple(dict.fromkeys(stem.encode() for shape in _SHAPES for stem in shape.stems))
"""In lower case. `name_credential` finds nothing in a text without any of these."""

_NOT_SHOWN: Final = (
    r"(?is)(?:\w+ )?['\"]?(?:.*(?:redacted|\*\*\*).*|(?>(?:[*x?.…]++|%2A)*)|\{[a-z_]*+\}"
    r"|<[^>]*+>|(?>(?:%5B|%|[^\w%]++)*)(?:masked|filtered|hidden|scrubbed|removed)\b.*"
    r"|none|null|true|false|\$\d++|[:@][a-z_]++|%s|%\(\w++\)?s?)['\"]?"  # also SQL's placeholders
)
_MAY_HAVE: Final = re.compile(
    r"""[=@]|(?i:(?:bearer|basic|: token)\s|password ['"$]|identified by|--[a-z])"""
    r"""|/bot|AUTH |hooks\.slack|\{id\}:|: ?\[?['"]"""
)
# A label masks the words of a path that have digits, and a call's key drops the other digits.
# Each row has a segment that may be the rest of a random string, and the length that gives it away.
_OF_TEMPLATES: Final = (
    (r"(?<=/)(?=[\w-]*+\{id\})(?>(?:[\w-]++|\{id\})*)", 8),
    (r"(?<=/)[A-Za-z_-]{24,}+(?![\w.{])", 24),
)
_HOSTS: Final = (*PEER, "http.host")  # some instrumentations leave a URL's user in them
_DEPTH_MAX: Final = 64


def is_secret_header(key: str) -> bool:
    """Whether this attribute records a header whose whole value is a credential."""
    return bool(re.search(_HEADER, key))


def is_shown(value: str) -> bool:
    """Whether a value is there, and not a mark for one that was left out.

    The mask that `dev` puts on a random string counts: the application's own spans have the value.
    """
    return bool(re.search(r"REDACTED\d{8}", value)) or not re.fullmatch(_NOT_SHOWN, value)


def shows_header(value: str) -> bool:
    """The same for a header, whose cookies may be left out one by one."""
    return any(is_shown(re.sub(r"^\s*[\w.-]+=(?=[^=])", "", part)) for part in value.split(";"))


def is_secret_key(key: str) -> bool:
    """Whether this attribute's whole value is a credential, to judge by its key."""
    name = key.rpartition(".")[2]
    is_named = re.fullmatch(f"(?i){_LOGIN_NAMES}|{_KEY_NAMES}|authorization", name)
    return is_secret_header(key) or (bool(is_named) and not key.startswith("spanproof."))


def may_be_secret(key: str) -> bool:
    """Whether `hide_value` may hide more than `hide_credentials` under this key."""
    return key in _HOSTS or is_parameter(key) or is_secret_key(key) or is_searched_whole(key)


def is_parameter(key: str) -> bool:
    """Whether this attribute records one or all of the values that are bound to a statement."""
    return key.startswith(RECORDED_VALUES)


def name_credential(key: str, text: str) -> str:
    """The parameter of this attribute's URL or address that has one, "the password", or ""."""
    found = _find(_SHAPES, f"://{text}" if key in _HOSTS else text)
    return next((name for name, _match in found), "")


def hide_value(key: str, text: str, statement: str = "") -> str:
    """The value of an attribute, as it may be shown. `statement` is that of the same span."""
    if key in STATEMENT:
        return _replace(text, _find_spans(text, is_statement=True))
    if is_parameter(key):
        if is_value(text) and _is_secret_parameter(key, statement):
            return HIDDEN
        return _replace(text, [*find_random(text), *_find_spans(text, is_statement=True)])
    is_short_token = len(text) < _TOKEN_MIN and not re.search(f"(?i){_LOGIN_NAMES}", key)
    if text and not is_short_token and is_secret_key(key):
        return HIDDEN
    if key in _HOSTS:
        return hide_credentials(f"://{text}")[3:]
    return _replace(text, [*find_in_attribute(key, text), *_find_spans(text, is_statement=False)])


def hide_credentials(text: str) -> str:
    """Call it before a text is cut, since a part of a credential may not look like one."""
    if text.isalnum():  # most texts of a large trace are ids
        return text
    randoms = find_in_text(text, is_data=False)
    return _replace(text, [*randoms, *_find_spans(text, is_statement=False)])


def hide_in_message(text: str) -> str:
    """For what an application wrote or was sent, in which any long random string may be a key."""
    randoms = find_in_text(text, is_data=True)
    return _replace(text, [*randoms, *_find_spans(text, is_statement=False)])


def hide_in_data(value: Any, depth: int = 0) -> Any:
    """Plain data with the credentials in its texts hidden. Values of other types stay."""
    if type(value) is str:
        return hide_credentials(value)
    if depth < _DEPTH_MAX and type(value) is dict:
        return {key: hide_in_data(own, depth + 1) for key, own in value.items()}
    if depth < _DEPTH_MAX and type(value) in (list, tuple):
        return type(value)(hide_in_data(own, depth + 1) for own in value)
    return value


def _is_secret_parameter(key: str, statement: str) -> bool:
    """Drivers count parameters from 0 or from 1, or name them `p1`, so one secret hides all."""
    return bool(judge_column(key.rpartition(".")[2])) or binds_secret(statement)


def _find_spans(text: str, *, is_statement: bool) -> list[tuple[int, int]]:
    """The start and end of each credential. They may overlap."""
    matches = _find((*_SHAPES, *_IN_MESSAGES), text) if _MAY_HAVE.search(text) else ()
    secrets = find_secrets(text, is_statement=is_statement)
    return [
        *(match.span("value") for _name, match in matches),
        *((one.start, one.end) for one in secrets if not one.is_bound),
        *(_find_in_templates(text) if "/" in text else ()),
    ]


def _find_in_templates(text: str) -> Iterator[tuple[int, int]]:
    for pattern, least in _OF_TEMPLATES:
        for segment in re.finditer(pattern, text):
            rest = segment[0].replace("{id}", "")
            if not (rest.islower() or rest.isupper()) and any(find_random(rest, least)):
                yield segment.span()


def _replace(text: str, spans: list[tuple[int, int]]) -> str:
    pieces, at = [], 0
    for start, end in sorted(spans):
        pieces += [text[at:start], HIDDEN] * (start >= at)
        at = max(at, end)
    return "".join(pieces) + text[at:]


def _find(shapes: tuple[_Shape, ...], text: str) -> Iterator[tuple[str, re.Match[str]]]:
    lower = text.lower()
    for stems, pattern, name in shapes:
        for match in re.finditer(pattern, text) if any(map(lower.__contains__, stems)) else ():
            if is_shown(match["value"]):
                yield name or match.groupdict().get("name", ""), match
