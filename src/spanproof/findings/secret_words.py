"""Which names of columns stand for a secret, and which strings look random. Linear time."""

from __future__ import annotations

import re
from collections.abc import Iterator
from enum import IntEnum
from functools import lru_cache
from typing import Final


class Secrecy(IntEnum):
    """What the name of a column says about its values."""

    NONE = 0
    POSSIBLE = 1  # a session's id or a salt: worth hiding, but often harmless
    TOKEN = 2  # made by a machine, so a short or plain value is something else
    PASSWORD = 3  # chosen by a person, so any value may be one


_NAME_MAX: Final = 128  # characters; the longest that SQL Server and Oracle allow
_PART: Final = r"[A-Z]?[a-z]++|[A-Z]+(?![a-z])"
# These patterns see a name in lower case, with "_" between its words and without digits.
_FORM: Final = (  # in which a secret is stored; the word before it decides
    r"(?:_?(?:hash(?:ed)?|digest|encrypted|ciphertext|value|plain(?:text)?|confirm(?:ation)?)"
    r"|_(?:enc|text|raw|sha|md|bcrypt|hex|b|base|str|string|bytes|new|old))+$"
)
_FLAG_OR_COUNT: Final = r"(?:is|has|needs?|must|uses?|requires?|show|allow|num|n|max|min|total)_"
_NO_CREDENTIAL: Final = (  # tokens that mark a position or an owner
    r"(?:^|_)(?:page|next|pagination|continuation|cursor|sync|resume|fencing|lock|idempotency"
    r"|concurrency|per)_?token$"
)
_NAMES: Final = {
    Secrecy.PASSWORD: (
        r"pass_?(?:wd|word|phrase|code)$|(?:^|_)(?:pwd|pw|pin|[th]?otp|cv[vc])(?:_?code)?$"
        r"|^(?:(?:user|db|admin|smtp|require)_?)?pass$|^masterauth$"
    ),
    Secrecy.TOKEN: (
        r"(?:token|secret|jwt|credentials?|authorization|bearer)$"
        r"|(?:api|access|secret|private|session|auth|signing|encryption|licen[sc]e|master|client"
        r"|app|activation|reset|recovery|confirmation|hmac|[th]?otp)_?key$"
        r"|(?:auth|authorization|verification|recovery|backup|reset|confirmation|activation"
        r"|access|security|mfa)_?codes?$|code_?verifier$"
    ),
    Secrecy.POSSIBLE: r"(?:^|_)(?:salt|cookie|sess(?:ion)?_?(?:id|data))$",
}
# In a table such as `tokens`, `authtoken_token` or `api_keys`, these columns hold the secret.
_PLAIN_COLUMNS: Final = frozenset({"access", "refresh", "code", "key", "value", "hash", "sid"})

RANDOM_MIN: Final = 32  # characters: 128 bits in hex, and longer than a ULID or an ObjectId
_ODD_SHARE_MIN: Final = 0.4  # of a run, in pieces that are no words; short ones may seem to be
_WORDS_SHARE_MIN: Final = 0.75  # of an identifier in camel case
_VOWELS_SHARE_MIN: Final = 0.3  # of a language; random letters have 0.23
_KNOWN_FORM: Final = (
    r"(?<![\w-])eyJ[\w-]{8,}+\.[\w.-]*+"  # a JWT (RFC 7519), also if it was cut
    # The forms of crypt(3):
    r"|\$(?:2[abxy]?|[1567y]|argon2(?:id|i|d)|scrypt|pbkdf2[\w-]{0,10})\$[\w$./+=,-]{16,}+"
    r"|\b(?:pbkdf2[_:]sha\d{1,3}|scrypt|SCRAM-SHA-256)[$:][\w$./+=:-]{16,}+"  # Django, Werkzeug
    r"|-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----[^-'\"]*+"
)
_ROW_ID: Final = (  # a UUID (RFC 9562) or a ULID
    r"(?i)(?<![a-z\d])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[0-7][\da-hjkmnp-tv-z]{25})"
    r"(?![a-z\d])"
)
_ALPHABETS: Final = (r"A-Za-z\d+/_-", r"A-Za-z\d_-", r"A-Za-z\d")  # each a part of the one before
_FOLDERS: Final = (
    r"(?:/|(?<=\.))(?:(?:[a-z]{3,30}+|v\d)/){1,9}"  # of a path or a URL, before a token
)
_WORD: Final = r"[A-Z]?[a-z]{2,}+|\d{4,}+"
_PRONOUNCEABLE: Final = r"(?i)\d++|(?!.*[^aeiouy]{5})(?=.*[aeiouy]).{3,}|id|of|to|by|in|on|is|at"


@lru_cache(maxsize=4096)
def judge_column(name: str, *, is_in_secret_table: bool = False) -> Secrecy:
    """The last word decides: `api_token` is a token, and `token_count` is a count."""
    words = "_".join(re.findall(_PART, name[-_NAME_MAX:])).lower()
    if is_in_secret_table and words in _PLAIN_COLUMNS:
        return Secrecy.TOKEN
    if re.match(_FLAG_OR_COUNT, words) or re.search(_NO_CREDENTIAL, words):
        return Secrecy.NONE
    words = re.sub(_FORM, "", words)
    return next((kind for kind, names in _NAMES.items() if re.search(names, words)), Secrecy.NONE)


def is_secret_table(name: str) -> bool:
    """Whether each row is a token, a key or a session."""
    singular = name.removesuffix("s").removesuffix("S")
    return judge_column(singular) is Secrecy.TOKEN or singular.lower().endswith("session")


def is_secret_index(name: str) -> bool:
    """Whether an index such as `users_api_token_key` is named after a secret column."""
    words = re.findall(_PART, name[-_NAME_MAX:].rpartition(".")[2])
    while len(words) > 1 and words[-1].lower() in ("unique", "uniq", "uq", "idx", "index"):
        words.pop()
    is_postgres = words[-1:] == ["key"] and bool(judge_column("_".join(words[:-1])))
    return is_postgres or bool(judge_column("_".join(words)))


def find_random(text: str, least: int = RANDOM_MIN) -> Iterator[tuple[int, int]]:
    """The start and end of each JWT, password hash and private key, and of each random run.

    They may overlap. UUIDs and ULIDs are left alone: most are ids of rows, which a reader needs.
    """
    if len(text) < least:
        return
    yield from (found.span() for found in re.finditer(_KNOWN_FORM, text))
    text = re.sub(_ROW_ID, lambda found: " " * len(found[0]), text)
    seen = set()
    for alphabet in _ALPHABETS:  # a token may be only one part of a path or of a key
        for run in re.finditer(f"[{alphabet}]{{{least},}}+={{0,2}}", text):
            if run.span() in seen:
                continue
            seen.add(run.span())
            n_odd = sum(len(one) for one in re.findall(r"[A-Za-z\d]++", run[0]) if _is_odd(one))
            if n_odd >= _ODD_SHARE_MIN * len(run[0]):
                folders = re.compile(_FOLDERS).match(text, *run.span())
                yield folders.end() if folders else run.start(), run.end()


def _is_odd(piece: str) -> bool:
    """Whether these letters and digits are neither a number nor made of words."""
    if piece.isdigit():
        return False
    if piece.islower() or piece.isupper():
        if len(piece) < RANDOM_MIN:  # such as `sha256` and `20240103T1200Z`
            return len(re.findall(r"[A-Za-z]++", piece)) > 2 or bool(
                re.search(r"(?i)[^aeiouy\d]{6}", piece)
            )
        n_vowels = len(re.findall("(?i)[aeiouy]", piece))
        is_filler = len(set(piece)) < 4
        return not is_filler and (not piece.isalpha() or n_vowels < _VOWELS_SHARE_MIN * len(piece))
    words = (one for one in re.findall(_WORD, piece) if re.fullmatch(_PRONOUNCEABLE, one))
    return sum(map(len, words)) < _WORDS_SHARE_MIN * len(piece)
