"""The one definition of a statement that writes, for the rules, for replays and for `dev`."""

from __future__ import annotations

import re
from typing import Final

_CHANGES: Final = "INSERT|UPDATE|DELETE|MERGE"
# A procedure or a prepared statement may do anything, so it counts too.
_OTHER_VERBS: Final = "REPLACE|UPSERT|TRUNCATE|COPY|CALL|EXEC|EXECUTE|CREATE|ALTER|DROP"
_FIRST_WORD: Final = rf"(?i)\W*(?:{_CHANGES}|{_OTHER_VERBS})\b"
_LATER_WORD: Final = rf"(?i)[;()] ?(?:{_CHANGES})\b"  # after a statement, or in or after WITH


def is_write(text: str) -> bool:
    """Return whether a statement may change rows.

    Its text has no comments and no literals, and its words are separated by single spaces.
    """
    return bool(re.match(_FIRST_WORD, text) or re.search(_LATER_WORD, text))
