"""Where another system rightly answers a command of a transcript in another way."""

import re
import sys

from tests.platforms.running import IS_WINDOWS

_IS_LINUX = sys.platform == "linux"

_LEFT_OUT = [  # where, which commands, and why
    (not _IS_LINUX, r"--engine local", "the local engine needs Linux"),
]

_RESPELLED = [  # where, and what is replaced in both answers
    (IS_WINDOWS, r"\r\n", "\n"),
]


def find_excuse(command):
    """Return why the command is not run on this system, or None."""
    reasons = (why for applies, which, why in _LEFT_OUT if applies and re.search(which, command))
    return next(reasons, None)


def normalise(answer):
    for applies, pattern, replacement in _RESPELLED:
        answer = re.sub(pattern, replacement, answer) if applies else answer
    return answer
