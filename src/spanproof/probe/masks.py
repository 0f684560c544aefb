"""Takes credentials and long random strings out of what the probe writes.

A random string becomes `REDACTED` and eight digits of a checksum. So the calls of a loop over
hashes still differ, and a call still has the path of the request that answers it.
"""

from __future__ import annotations

import re
from typing import Final

from .random_strings import RANDOM_MIN, Ranges, find_in_attribute, find_in_text

_PARAMETER: Final = (
    r"(?i)([?&](?:sig|(?:[\w-]{0,40}[_-])?auth|authorization"
    r"|[\w-]{0,40}(?:jwt|signature|credential|token|secret|passw(?:or)?d|pwd"
    r"|(?:api|access|secret|private|subscription|account)[_-]?key(?:id)?)|key(?==AIza))=)"
)
_OF_BOT: Final = r"(/bot\d+(?::|%3A))[\w-]{25,}"  # Telegram's token
# A request to the application itself may also be a login, or the end of one at another site.
_OF_LOGIN: Final = (
    r"(?i)((?:^|&)(?:[^&=]{0,40}(?:passw|pwd|secret|token|session|jwt|csrf"
    r"|(?:api|access|auth|private|account|subscription)[_-]?key)[^&=]{0,40}"
    r"|key|auth|authorization|code|otp|pass|pw)=|(?:token|key|secret|password|code|auth|jwt)%3D)[^&]+"
)
_PASSWORD: Final = r"(://[^\s/:?#]{0,200}:)[^\s/?#]+@"  # noqa: S105 - a pattern
_MODULUS: Final = 99_999_989  # a prime; its 27 bits give away no string of 128 or more


def mask_query(url: str) -> str:
    return re.sub(_PARAMETER + "[^&#]*", r"\1REDACTED", re.sub(_OF_BOT, r"\1REDACTED", url))


def mask_own_query(query: str) -> str:
    """For the query string of a request that the application serves."""
    named = re.sub(_OF_LOGIN, r"\1REDACTED", mask_query(f"?{query}")[1:])
    return mask_message(f"?{named}")[1:]


def mask_message(text: str) -> str:
    """Call it before a text is cut, since a part of a URL may not look like one."""
    text = text.partition("\n[SQL:")[0]  # SQLAlchemy adds the values to its errors
    if "=" in text:
        text = re.sub(_PARAMETER + r"""[^&#\s"']*""", r"\1REDACTED", text)
    if "@" in text:
        text = re.sub(_PASSWORD, r"\1REDACTED@", text)
    return mask_random(text)


def mask_random(text: str, *, is_data: bool = True) -> str:
    """In a message. The name of a span is no data, and may have the id of anything."""
    return text if len(text) < RANDOM_MIN else _replace(text, find_in_text(text, is_data=is_data))


def mask_attribute(key: str, text: str) -> str:
    """Only its random strings. Ours that name no request hold the paths of files, as data."""
    is_ours = key.startswith("spanproof.") and not key.startswith("spanproof.request.")
    if is_ours or len(text) < RANDOM_MIN:
        return text
    return _replace(text, find_in_attribute(key, text))


def _replace(text: str, ranges: Ranges) -> str:
    merged: list[list[int]] = []
    for start, end in sorted(ranges):
        if merged and start < merged[-1][1]:
            merged[-1][1] = max(merged[-1][1], end)
        else:
            merged.append([start, end])
    pieces, at = list[str](), 0
    for first, end in merged:
        # `convention.credentials` knows Google's keys by their first letters.
        start = first + len("AIza") if text.startswith("AIza", first) else first
        checksum = int.from_bytes(text[start:end].encode("utf-8", "replace"), "big") % _MODULUS
        pieces += text[at:start], f"REDACTED{checksum:08}"
        at = end
    return "".join(pieces) + text[at:]
