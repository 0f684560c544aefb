"""Where another system rightly answers a command of a transcript in another way."""

import re

from tests.platforms.running import IS_WINDOWS

_LEFT_OUT_ON_WINDOWS = {
    r"--engine local|check \S+ --memory": "the local engine needs Linux or macOS",
    r"^spanproof (node|maelstrom) (?!-h|--help)|torture\.sh": "real nodes need Linux or macOS",
    r"^spanproof dev .*-- true$": "`true` is a script here, which gets other advice",
}


def find_excuse(command):
    """Return why the command is not run on this system, or None."""
    reasons = (why for which, why in _LEFT_OUT_ON_WINDOWS.items() if re.search(which, command))
    return next(reasons, None) if IS_WINDOWS else None


def normalise(answer):
    """For both answers."""
    if IS_WINDOWS:
        answer = answer.replace("\r\n", "\n")
        answer = re.sub(r"(--replay mutants)\\+", r"\1/", answer)
        answer = re.sub(r'--log-regex "(.*)"', r"--log-regex '\1'", answer)  # as its shells quote
    return answer
