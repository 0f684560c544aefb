"""Random keys of the usual forms, and a search for what is left of them in an output."""

import base64
import gzip
import random
import re
import string

from spanproof.probe.random_strings import find_random

_ALPHANUMERIC = string.ascii_letters + string.digits
FORMS = (  # a prefix, an alphabet and a length
    ("", "0123456789abcdef", 32),
    ("", "0123456789abcdef", 64),
    ("", _ALPHANUMERIC, 32),
    ("", string.ascii_letters, 40),
    ("", string.ascii_uppercase + "234567", 32),
    ("", _ALPHANUMERIC + "-_", 43),
    ("", _ALPHANUMERIC + "-_", 68),
    ("sk_test_", _ALPHANUMERIC, 48),
)
_PIECE = 12  # characters; that many of a key are a leak


class Keys:
    """`keys[place]` is the key that was planted there. tests/report has the rule's rare misses."""

    def __init__(self, seed):
        self._chance, self._keys = random.Random(seed), {}

    def __getitem__(self, place):
        while place not in self._keys:
            prefix, alphabet, length = self._chance.choice(FORMS)
            key = prefix + "".join(self._chance.choices(alphabet, k=length))
            if (0, len(key)) in find_random(key):
                self._keys[place] = key
        return self._keys[place]

    def find_leaks(self, text):
        """By place, the text around a piece of its key. Templates drop digits, so those do too."""
        for packed in re.findall(r'"otlp":"([^"]+)"', text):  # the download inside a page
            text = text.replace(packed, gzip.decompress(base64.b64decode(packed)).decode())
        leaks = {}
        for place, key in self._keys.items():
            spellings = key.removeprefix("sk_test_"), re.sub(r"^sk_test_|\d", "", key)
            pieces = (
                one[n : n + _PIECE] for one in spellings for n in range(len(one) - _PIECE + 1)
            )
            if (at := next((at for at in map(text.find, pieces) if at >= 0), None)) is not None:
                leaks[place] = text[max(at - 120, 0) : at + 60]
        return leaks
