"""Why spans were left out of a history, where the key and the printed words differ.

The keys of `Recorded.left_out` are part of release 0.2.0, so programs may compare them.
"""

from typing import Final

from spanproof.findings.durations import plural

NO_KEY: Final = "without the name of an object"
NO_ANSWER: Final = "observations without an answer"
UNKNOWN_CHANGE: Final = "of objects that were changed in an unknown way"
NO_FUNCTION: Final = "without a function of the object"
NO_TRANSACTION: Final = "without operations that can be read"

_WORDING: Final = {
    NO_KEY: "without a key",
    NO_ANSWER: "reads without a recorded answer",
    UNKNOWN_CHANGE: "on objects that were changed in an unknown way",
    NO_FUNCTION: "not mapped to a function of the object",
    NO_TRANSACTION: "without readable operations",
}


def describe_left_out(key: str, n_spans: int) -> str:
    """Return the note on the spans under a key of `Recorded.left_out`."""
    return f"{plural(n_spans, 'span')} left out: {_WORDING.get(key, key)}"
