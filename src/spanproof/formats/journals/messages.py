"""A line of a server's log → who wrote it, when, and the message as text.

Knows the prefixes of `docker compose logs`, `kubectl logs --prefix`, goreman and syslog, and the
JSON lines of zap, hclog, logrus, slog, journald and Docker. Refuses to know what messages mean.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

import msgspec

_PREFIX: Final = re.compile(
    r"\[pod/(?P<pod>[^/\]\s]{1,253})/[^\]\s]{1,253}\] ?"
    r"|(?:\d\d:\d\d:\d\d +)?(?!(?i:trace|debug|info|warn|warning|error|fatal|panic)\s*\|)"
    r"(?P<service>(?=[\d_.-]{0,64}[A-Za-z])[\w.@-]{2,200}) {0,200}\|(?: |$)"
    r"|(?:[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\S{0,10}|\d{4}-\d\d-\d\dT\S{8,24})"
    r" (?P<host>[\w.-]{1,253}) [\w./@-]{1,200}\[\d+\]: ?"
)
_TIME: Final = re.compile(r"(\d{4})[-/](\d\d)[-/](\d\d)[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?)")
_TIME_KEYS: Final = ("ts", "@timestamp", "time", "timestamp")
_MESSAGE_KEYS: Final = ("msg", "@message", "message", "log", "MESSAGE")
_WHOLE_MESSAGE: Final = re.compile(rf'"(?:{"|".join(_MESSAGE_KEYS)})": ?"(?>(?:[^"\\]|\\.)*)"')
_HEAD: Final = 2000
_TAIL: Final = 400
_DECODE: Final = msgspec.json.Decoder(dict[str, Any]).decode


class Message(NamedTuple):
    """`server`: by the line's prefix, or "". `text`: of JSON, the message and then `key=value`."""

    line: int
    server: str
    text: str
    level: str = ""  # of JSON
    stack: str = ""  # likewise
    is_cut: bool = False  # the line may end before its message does

    @property
    def time(self) -> str:
        """A text that sorts as the times of one log do; "" without a date."""
        found = _TIME.search(self.text)
        return "".join(found.groups()) if found else ""


def server_of(line: str) -> str:
    """The name in the line's prefix; "" without one."""
    prefix = _PREFIX.match(line)
    return prefix[str(prefix.lastgroup)] if prefix else ""


def message_of(number: int, line: str) -> Message:
    """Of a long text it keeps both ends. O(line)."""
    server = ""
    if prefix := _PREFIX.match(line):
        server, line = prefix[str(prefix.lastgroup)], line[prefix.end() :]
    begin = line.find('{"', 0, 100)
    if begin < 0:
        return Message(number, server, _shortened(line))
    try:
        record = _DECODE(line[begin:])
    except (msgspec.DecodeError, RecursionError):
        is_record = (not begin or line[begin - 1] == " ") and not line.endswith("}")
        text = _shortened(line)
        return Message(number, server, text, is_cut=is_record and not _WHOLE_MESSAGE.search(text))
    key = next((key for key in _MESSAGE_KEYS if isinstance(record.get(key), str)), "")
    if key in ("log", "MESSAGE"):  # a line within a collector's record
        inner = message_of(number, record[key].strip())
        return inner._replace(server=str(record.get("_HOSTNAME", server)))
    text, stack = record.pop(key, ""), str(record.pop("stacktrace", ""))
    times = [str(record.pop(key)) for key in _TIME_KEYS if key in record]
    fields = (f"{key}={value}" for key, value in record.items())
    parts = filter(None, [text, *times, line[:begin].strip(), *fields])
    level = str(record.get("level", record.get("@level", ""))).lower()
    return Message(number, server, _shortened("\t".join(parts)), level, stack[: 4 * _HEAD])


def _shortened(text: str) -> str:
    return text if len(text) <= _HEAD + _TAIL else f"{text[:_HEAD]} … {text[-_TAIL:]}"
