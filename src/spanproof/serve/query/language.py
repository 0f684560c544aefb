"""A query and its terms, and their language: that of the search box and the parameter `q`.

    query       terms separated by spaces; all must hold
    term        word | key operator value
    operator    =  !=  >  >=  <  <=

Case is ignored, `*` stands for any text, and double quotes keep spaces and operators. Within them,
a backslash keeps a quote or a backslash. A key in quotes is always an attribute, never a field.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from fractions import Fraction
from typing import Final, Literal, NamedTuple

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.page.signals import KINDS, LEVELS, find_level
from spanproof.vocabulary import calls

CHARACTERS_MAX: Final = 2000
TERMS_MAX: Final = 20
EQUALITIES: Final = ("=", "!=")
IS_PRESENT: Final = "is present"  # an operator that only a parameter gives
TIME_END: Final = 2**64
FIELDS: Final = {
    "traces": ("service", "name", "kind", "status", "duration", "trace", "span"),
    "logs": ("service", "level", "text", "trace", "span"),
    "metrics": ("service",),
}
STATUSES: Final = {"error": 1, "ok": 0}
_OTHER_FIELDS: Final = {
    "service.name": "service", "span.name": "name", "span.kind": "kind", "severity": "level",
    "trace_id": "trace", "traceid": "trace", "span_id": "span", "spanid": "span", "body": "text",
}  # fmt: skip
_SPELLINGS: Final = {
    key: keys
    for keys in (
        calls.METHOD, calls.URL, calls.PATH, calls.HTTP_STATUS, calls.RPC_STATUS,
        calls.PEER_SERVICE, calls.PEER[:2], calls.PEER_PORT, calls.CLIENT_ADDRESS,
        calls.DB_SYSTEM, calls.STATEMENT, calls.DATABASE, calls.DB_OPERATION, calls.COLLECTION,
        calls.SOURCE_FILE, calls.SOURCE_FUNCTION, calls.SOURCE_LINE, calls.DESTINATION,
        calls.MESSAGE_ID, calls.PARTITION, calls.OFFSET, calls.MESSAGING_STEP[:2],
        calls.MESSAGING_SYSTEM, calls.ROUTING_KEY, calls.CLUSTER, calls.CONSUMPTION_MODEL,
        calls.CONSUMER_GROUP, calls.INPUT_TOKENS, calls.OUTPUT_TOKENS, calls.N_QUERIES,
    )
    for key in keys
}  # fmt: skip
_UNITS_NS: Final = {
    "ns": 1, "us": 10**3, "\u00b5s": 10**3, "\u03bcs": 10**3, "ms": 10**6, "s": 10**9,
    "min": 60 * 10**9, "m": 60 * 10**9, "h": 3600 * 10**9, "d": 86_400 * 10**9,
}  # fmt: skip
_UNIT: Final = "|".join(_UNITS_NS)
_AMOUNT: Final = re.compile(
    rf"(\d{{1,20}}(?:\.\d{{0,20}}|,\d\d?)?|\.\d{{1,20}}) *({_UNIT}) *", re.ASCII
)
_NUMBER: Final = re.compile(
    r"[+-]?(?:\d{1,40}(\.\d{0,40})?|(\.\d{1,40}))([eE][+-]?\d{1,3})?", re.ASCII
)
_QUOTED: Final = r'"(?>(?:[^"\\]|\\.)*)"'
_NAME: Final = r"(?!\d)[\w@$][\w./-]*+(?<=\w)"
_OPERATOR: Final = re.compile(r"[=!]~|=[<>](?=\s*\d)|[=!<>]=|<>|=|>|<(?![^\s<>]+>)")  # not <name>
_KEY: Final = re.compile(
    rf"({_QUOTED}|{_NAME})(?:\s*+:?({_OPERATOR.pattern})|(:)(?=[^\s:]))", re.DOTALL
)
_WORD: Final = re.compile(rf'(?>(?:{_QUOTED}|[^\s"]++)+)', re.DOTALL)
_SINGLE_QUOTED: Final = re.compile(r"'([^']*)'(?!\S)")
_SEPARATE_UNIT: Final = re.compile(rf"(?<=\d) +(?:{_UNIT})(?!\S)", re.IGNORECASE)
_SPACES: Final = re.compile(r"\s*")
_SAME_OPERATORS: Final = {"==": "=", ":": "=", "<>": "!="}
_QUOTE_IT: Final = "to search for this text, put it in double quotes"


class Term(NamedTuple):
    """A comparison of a `field`, or of an attribute with one of the `keys`; with neither, a word.

    `number` is the value as a number, if it is one. For the fields, it is a duration in
    nanoseconds, a `SpanKind`, a level from 1 to 6, or a status: 1 if failed, else 0.

    `spelling` says how keys and values are compared:

        typed   from `q`: in any case, with wildcards
        sent    from Jaeger's parameters: exactly as the span has them
        shown   from the page's parameters: exactly as the span has them, or as the page shows them

    The page's parameters also have the field `label`, which is `name` without a span's own name.
    """

    value: str
    operator: str = ""
    field: str = ""
    keys: tuple[str, ...] = ()
    number: int | float | None = None
    spelling: Literal["typed", "sent", "shown"] = "typed"


class Query(NamedTuple):
    """The spans that meet the terms, and start from `since` to before `until`, in nanoseconds."""

    terms: Sequence[Term] = ()
    since: int = 0
    until: int = TIME_END


class Unfinished(NamedTuple):
    """What was `typed` from `start` on. It is a value if there is a `key`, which may be a field."""

    start: int
    typed: str
    key: str | None = None
    field: str = ""


def parse_query(text: str, signal: str = "traces") -> list[Term]:
    """The terms of a search in a signal of FIELDS. UsageError says what is wrong, and where."""
    check_text(text)
    terms, at = [], _skip_spaces(text, 0)
    while at < len(text):
        try:
            term, end = _read_term(text, at, signal)
        except ValueError as error:
            place = f"`{printable(text[at:], 40)}` at character {at + 1}"
            raise UsageError(f"the search is not understood from {place}: {error}") from None
        terms += [term] if term else []
        at = _skip_spaces(text, end)
    if len(terms) > TERMS_MAX:
        raise UsageError(f"a search has at most {TERMS_MAX} terms; put a phrase in double quotes")
    return terms


def check_text(text: str) -> None:
    """Raise UsageError if it cannot become a search."""
    if len(text) > CHARACTERS_MAX:
        raise UsageError(f"a search has at most {CHARACTERS_MAX:,} characters")
    if re.search("[\ud800-\udfff]", text):
        raise UsageError("the search is not valid Unicode")


def find_unfinished(text: str, signal: str) -> Unfinished:
    """The key or the value at the end of a search that is being typed. Nothing is refused."""
    at = _skip_spaces(text, 0)
    while True:
        key = _match_key(text, at, signal)
        start = _skip_spaces(text, key.end()) if key else at
        word = _WORD.match(text, start)
        end = word.end() if word else start
        if end == len(text) or text[end] == '"':
            typed = _unquote(text[start:end]) + text[end + 1 :]
            if not key:
                return Unfinished(start, typed)
            return Unfinished(start, typed, _unquote(key[1]), find_field(key[1], signal))
        at = _skip_spaces(text, end)


def write_key(key: str, signal: str) -> str:
    """An attribute's key as it is typed."""
    is_plain = re.fullmatch(_NAME, key) and not find_field(key, signal) and key.lower() != "error"
    return key if is_plain else _quote(key)


def write_value(value: str) -> str:
    """A value as it is typed after an operator."""
    return value if re.fullmatch(r"""[^\s"'=<>~][^\s"]*""", value) else _quote(value)


def find_field(key: str, signal: str) -> str:
    """The field that a key stands for, or ""."""
    name = _OTHER_FIELDS.get(key.lower(), key.lower())
    return name if name in FIELDS[signal] else ""


def list_spellings(key: str) -> tuple[str, ...]:
    """The current and the older keys of the same attribute."""
    return _SPELLINGS.get(key.lower(), (key,))


def parse_number(text: str) -> int | float | None:
    if not (number := _NUMBER.fullmatch(text)):
        return None
    return float(text) if any(number.groups()) else int(text)


def parse_duration(text: str) -> int:
    """In nanoseconds, as `parseDuration` in the page's kit/format.js. Raises ValueError."""
    text = text.strip().lower()
    if text != "0" and (not text or _AMOUNT.sub("", text)):
        raise ValueError("expected a duration such as 250ms or 1.5s")
    ns = sum(Fraction(n.replace(",", ".")) * _UNITS_NS[unit] for n, unit in _AMOUNT.findall(text))
    return min(int(ns + Fraction(1, 2)), 2**64)


def _read_term(text: str, at: int, signal: str) -> tuple[Term | None, int]:
    """The term that starts here, if it asks for anything, and its end. Raises ValueError."""
    if operator := _OPERATOR.match(text, at):
        raise ValueError(f"{operator[0]} needs a key before it, as in status!=ok")
    if key := _match_key(text, at, signal):
        return _read_comparison(text, key, signal)
    word, end = _read_word(text, at)
    if text[at:end] in ("OR", "NOT", "||"):
        raise ValueError(f"{word} is not supported, since all terms must hold; {_QUOTE_IT}")
    if text[at:end] in ("AND", "&&", "·") or not word.strip("*"):  # as in "service · label"
        return None, end
    number = parse_number(word)
    return Term(word, number=number if isinstance(number, int) else None), end


def _match_key(text: str, at: int, signal: str) -> re.Match[str] | None:
    """A colon follows only a known key, since `localhost:80` is a word."""
    key = _KEY.match(text, at)
    if key and key[3] and not find_field(key[1], signal) and key[1] not in (*_SPELLINGS, "error"):
        return None
    return key


def _read_comparison(text: str, key: re.Match[str], signal: str) -> tuple[Term, int]:
    operator = key[2] or key[3]
    operator = _SAME_OPERATORS.get(operator, operator)
    if operator.endswith("~"):
        raise ValueError("regular expressions are not supported; * stands for any text")
    if operator in ("=>", "=<"):
        raise ValueError(f"write {operator[::-1]} instead of {operator}")
    at = _skip_spaces(text, key.end())
    if at == len(text) or (at > key.end() and _match_key(text, at, signal)):
        raise ValueError(f"{operator} needs a value after it; {_QUOTE_IT}")
    quoted = _SINGLE_QUOTED.match(text, at)
    value, end = (quoted[1], quoted.end()) if quoted else _read_word(text, at)
    field = find_field(key[1], signal)
    if field == "duration" and (unit := _SEPARATE_UNIT.match(text, end)):
        value, end = value + unit[0], unit.end()
    if signal == "traces" and key[1].lower() == "error" and value.lower() in ("true", "false"):
        field, value = "status", "error" if value.lower() == "true" else "ok"
    if field == "status" and value[:1].isdigit():
        return _compare_attribute(calls.HTTP_STATUS[0], operator, value), end
    if field:
        return _compare_field(field, operator, value), end
    return _compare_attribute(_unquote(key[1]), operator, value), end


def _compare_attribute(key: str, operator: str, value: str) -> Term:
    keys, number = list_spellings(key), parse_number(value)
    if operator not in EQUALITIES and number is None:
        raise ValueError(f"{operator} needs a number after it; {_QUOTE_IT}")
    if keys == calls.HTTP_STATUS and re.fullmatch(r"[1-5]xx", value.lower()):
        value = f"{value[0]}*"
    return Term(value, operator, keys=keys, number=number)


def _compare_field(field: str, operator: str, value: str) -> Term:
    if field == "duration":
        return Term(value, operator, field, number=parse_duration(value))
    if field == "level":
        if not find_level(value):
            raise ValueError(f"a level is one of {', '.join(LEVELS)}")
        return Term(value, operator, field, number=find_level(value))
    if operator not in EQUALITIES:
        raise ValueError(f"{field} is compared only with = and !=")
    if choices := {"kind": KINDS, "status": STATUSES}.get(field):
        if value.lower() not in choices:
            attribute = f'for an attribute of that name, write "{field}" in double quotes'
            raise ValueError(f"a {field} is one of {', '.join(choices)}; {attribute}")
        return Term(value.lower(), operator, field, number=choices[value.lower()])
    if field in ("trace", "span"):
        value, n_digits = value.lower().rstrip("*…"), 32 if field == "trace" else 16
        if not re.fullmatch(f"[0-9a-f]{{1,{n_digits}}}", value):
            raise ValueError(f"a {field} id has up to {n_digits} hex digits")
    return Term(value, operator, field)


def _read_word(text: str, at: int) -> tuple[str, int]:
    word = _WORD.match(text, at)
    if not word or text.startswith('"', word.end()):
        raise ValueError("a double quote is not closed")
    return _unquote(word[0]), word.end()


def _unquote(word: str) -> str:
    return re.sub(
        _QUOTED, lambda part: re.sub(r'\\(["\\])', r"\1", part[0][1:-1]), word, flags=re.DOTALL
    )


def _quote(text: str) -> str:
    return '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"'


def _skip_spaces(text: str, at: int) -> int:
    spaces = _SPACES.match(text, at)
    return spaces.end() if spaces else at
