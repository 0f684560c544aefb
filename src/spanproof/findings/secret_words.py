"""Which names of columns stand for a secret. Linear time."""

from __future__ import annotations

import re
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
