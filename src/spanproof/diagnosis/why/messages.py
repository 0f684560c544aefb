"""Log records, each with its span and the template of its message."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, look_up
from spanproof.calls.errors import read_logged_messages
from spanproof.diagnosis.why.scene import Scene
from spanproof.findings.credentials import hide_in_message
from spanproof.table.grouping import number_keys
from spanproof.table.hashes import hash_columns, id_words
from spanproof.table.logs import Logs
from spanproof.table.texts import Style, Texts, combine_texts

_ERROR_SEVERITY: Final = 17  # OpenTelemetry's logs data model
_ERROR_WORDS: Final = re.compile(r"err|fatal|crit|severe|panic|emerg|alert", re.IGNORECASE)
_CHARACTERS_MAX: Final = 200
_WORDS_MAX: Final = 8
# What follows a colon or an equals sign, up to a closing bracket, is mostly a value.
_VALUES: Final = re.compile(r"""[:=：][^\]]*|"[^"]*"|'[^']*'|[\[\]#{}]""")
_JSON_MESSAGE: Final = re.compile(r'^\s*\{.*?"(?:message|msg|event)"\s*:\s*"((?:[^"\\]|\\.)*)')
# A time, a level and a thread before the message.
_HEAD: Final = re.compile(
    r"^(?:[\s\[\]|:-]+|[^\s\]]*[\d\x1a][^\s\]]*|(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR|FATAL)\b)+"
)
_LOGGER: Final = re.compile(r"^(\w+(?:\.\w+)+|\w+(?:Error|Exception)):(?= )")  # no value follows it
_VARIABLE: Final = re.compile(r"[\d\x1a@]")


class Messages(NamedTuple):
    """By record. `row` is its span, or −1; `texts` has a whole message for each record."""

    row: Int32
    instance: Int32
    time_ns: Int64
    template: Int32
    is_error: Mask
    texts: Texts

    def quote(self, record: int) -> str:
        line = self.texts.at(record).strip().partition("\n")[0]
        if not line:
            return "(a record without text)"
        line = hide_in_message(line)
        return f'"{line if len(line) <= 160 else line[:159] + "…"}"'


def read_messages(scene: Scene, logs: Logs, n_first: tuple[int, int] | None) -> Messages:
    """`n_first` counts the spans and the records of the first of two inputs."""
    resource = logs.numbers("scopes", "resource")[logs.numbers("logs", "scope")]
    bodies = Texts(*logs.codes("bodies", "str"))
    codes = np.full(len(logs), -1, np.int32)
    codes[logs.numbers("bodies", "parent_id")] = bodies.codes
    texts, exceptions = Texts(codes, bodies.dictionary), read_logged_messages(logs)
    if exceptions.present.any():  # such a record may have no body
        texts = combine_texts(lambda body, exception: body or exception, texts, exceptions)
    numbers: dict[str, int] = {"": 0}
    template = texts.templates(Style.NAME).evaluate(
        lambda text: numbers.setdefault(make_template(text), len(numbers))
    )
    severity = logs.numbers("logs", "severity_number")
    named = Texts(*logs.codes("logs", "severity_text")).matches(_ERROR_WORDS.match)
    is_error = np.where(severity > 0, severity >= _ERROR_SEVERITY, named)
    times = logs.numbers("logs", "time_unix_nano")
    return Messages(
        row=_find_spans(scene, logs, n_first or (len(scene), len(logs))),
        instance=scene.places.register(logs)[resource],
        time_ns=np.where(times > 0, times, logs.numbers("logs", "observed_time_unix_nano")),
        template=number_keys(template, is_error.view(np.int8)),
        is_error=is_error,
        texts=texts,
    )


def make_template(text: str) -> str:
    """The first words of a message, without what looks like a value."""
    if found := _JSON_MESSAGE.match(text[: 10 * _CHARACTERS_MAX]):
        text = found[1]
    text = text[:_CHARACTERS_MAX]
    head = _HEAD.match(text)
    text = _LOGGER.sub(r"\1", text[head.end() if head else 0 :])
    words = _VALUES.sub(" ", text).split()[:_WORDS_MAX]
    return " ".join("*" if _VARIABLE.search(word) else word for word in words)


def _find_spans(scene: Scene, logs: Logs, n_first: tuple[int, int]) -> Int32:
    """The row of each record's span."""
    if not len(logs) or not len(scene):
        return np.full(len(logs), -1, np.int32)
    spans, wanted = (
        hash_columns(*id_words(table, batch, "trace_id").T, id_words(table, batch, "span_id")[:, 0])
        + (np.arange(len(table)) >= n)
        for table, batch, n in ((scene.table, "spans", n_first[0]), (logs, "logs", n_first[1]))
    )
    order = np.argsort(spans, kind="stable")
    return look_up(spans[order], order, wanted).astype(np.int32)
