"""The message of an exception, without any `__str__` or `__repr__` of the program."""

from urllib.error import URLError

import pytest

from spanproof.probe.exceptions import describe_error


class LazyError(Exception):
    detail = "no stock"

    def __str__(self):
        raise SystemExit("it was evaluated")

    __repr__ = __str__


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (KeyError("b"), "KeyError: 'b'"),
        (ValueError(1, {"a": None}), "ValueError: (1, {'a': None})"),
        (OSError(2, "gone", "a.txt"), "FileNotFoundError: [Errno 2] gone: 'a.txt'"),
        (OSError(2, "gone", LazyError()), "FileNotFoundError: 2, gone"),
        (URLError(OSError(5, "broken")), "URLError: [Errno 5] broken"),
        (LazyError("order", 7, object()), "LazyError: order, 7"),
        (LazyError(), "LazyError: no stock"),
        (KeyError([LazyError()]), "KeyError"),
    ],
    ids=lambda value: type(value).__name__,
)
def test_a_message_is_made_of_plain_values(error, status):
    assert describe_error(error)[0] == status
