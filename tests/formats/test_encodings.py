"""Every reader takes the same text from UTF-8 and UTF-16, and leaves binary files alone."""

import gzip
import io
import json
import sys
from pathlib import Path

import pytest

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.collector_files import File, read_lines
from spanproof.formats.histories.reading import read_histories
from spanproof.formats.how import How
from spanproof.formats.otlp.wire import block, text, varint
from spanproof.formats.pieces.content import END, Room, open_content
from spanproof.formats.readers import read_bytes, read_file
from spanproof.formats.source import source_of
from spanproof.guards.reading import read_toml
from spanproof.guards.text import as_utf8, decode, is_marked
from spanproof.topics.processes.conformance.streams import Stream
from spanproof.topics.processes.lts.aut import read_aut
from spanproof.topics.processes.lts.sources import read_source

NAME = "caf\u00e9 \u0a0a\U0001f600"  # in UTF-16, it has the byte of a line feed and a pair
SPAN = {"traceId": "a" * 32, "spanId": "b" * 16, "name": NAME}
OTLP = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [SPAN]}]}]}, ensure_ascii=False)
LINES = f"{OTLP}\r\n" * 3
TEXTS = {
    "otlp-jsonl": LINES,
    "otlp-json": f"\u25b2 started\r\n{OTLP}\r\n",
    "zipkin-v2": json.dumps([{"traceId": "a" * 32, "id": "b" * 16, "name": NAME}], indent=1),
    "vector-clock-log": f'a {{"a":1}}\n{NAME}\n',
    "std": "T1|w(x)|1\r\nT1|w(x)|2\r\n",
}
marked = pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
packed = pytest.mark.parametrize("pack", [bytes, gzip.compress], ids=["plain", "gzip"])


def save(folder: Path, content: bytes) -> str:
    (folder / "input").write_bytes(content)
    return str(folder / "input")


def with_mark(content: str, encoding: str) -> bytes:
    return f"\ufeff{content}".encode(encoding)


@marked
@packed
@pytest.mark.parametrize("name", TEXTS)
def test_a_trace_is_the_same_behind_a_mark(name, pack, encoding):
    plain = read_bytes("input", TEXTS[name].encode())
    found = read_bytes("input", pack(with_mark(TEXTS[name], encoding)))
    assert found.format.startswith(name)
    assert found.signals == plain.signals
    assert len(found.execution or found.table) == len(plain.execution or plain.table) > 0
    assert found.table.spans["name"].to_pylist() == plain.table.spans["name"].to_pylist()
    assert found.notes - plain.notes == {"byte_order_mark": 1}


@marked
@packed
def test_the_readers_of_pieces_and_of_lines_get_plain_text(pack, encoding, tmp_path):
    path = save(tmp_path, pack(with_mark(LINES, encoding)))
    with open_content(path, How(), Room.of(64)) as content:
        assert content.read(0, content.clamp(END)) == LINES.encode()
        assert content.clamp(END) == len(LINES.encode())
        assert content.is_seekable == (encoding == "utf-8" and pack is bytes)
    assert b"".join(read_lines(File(path, Path(path), "log"))) == LINES.encode()


@marked
def test_standard_input_is_read_whole_and_as_it_arrives(encoding, monkeypatch):
    def pipe() -> None:
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(with_mark(LINES, encoding))))

    pipe()
    assert read_file("-").table.spans["name"].to_pylist() == [NAME] * 3
    pipe()
    assert [len(window.table) for window in Stream("-", How()).windows(2)] == [2, 1]
    pipe()
    with pytest.raises(LimitError, match="a line has more than 50 bytes"):
        Stream("-", How(max_bytes=50))


def test_a_character_may_be_cut_between_pieces():
    data = with_mark(LINES, "utf-16-le")
    pieces = (data[at : at + 5] for at in range(0, len(data), 5))
    assert b"".join(as_utf8(pieces)) == LINES.encode()


def test_utf16_that_is_cut_within_a_character_is_broken():
    with pytest.raises(TraceError):
        read_bytes("input", with_mark(LINES, "utf-16-le")[:-21])


@pytest.mark.parametrize("length", [b"\xff\xfe\x01", b"\xfe\xff\x01", b"\xef\xbb\xbf\x01"])
def test_a_length_that_begins_like_a_mark_is_none(length):
    size = sum((byte & 0x7F) << (7 * at) for at, byte in enumerate(length))
    spans = (block(1, b"\x01" * 16) + text(5, "n" * n) for n in range(size - 50, size))
    messages = (block(1, block(2, block(2, span))) for span in spans)
    stream = varint(size) + next(message for message in messages if len(message) == size)
    assert stream.startswith(length)
    assert source_of("input", stream).data.tobytes() == stream
    assert is_marked(b"\xef\xbb\xbf{\n}\n")


@marked
def test_settings_are_read_behind_a_mark(encoding, tmp_path):
    assert read_toml(save(tmp_path, with_mark(f'a = "{NAME}"', encoding)), "") == {"a": NAME}


def test_an_undecodable_byte_in_a_comment_does_no_harm(tmp_path):
    assert read_toml(save(tmp_path, b"# caf\xe9\na = 1"), "") == {"a": 1}


def test_a_mistake_in_the_line_of_an_undecodable_byte_names_the_cause(tmp_path):
    path = save(tmp_path, b'a = 1\nb = "caf\xe9"')
    with pytest.raises(UsageError, match="save the file as UTF-8"):
        read_toml(path, "")
    assert "UTF-8" in read_source(path).error(8, "wrong", "its own").hint
    assert read_source(path).error(2, "wrong", "its own").hint == "its own"


def test_names_that_differ_in_an_undecodable_byte_stay_different(tmp_path):
    assert decode(b"caf\xe9 caf\xe8") == r"caf\xe9 caf\xe8"
    lts = read_aut(save(tmp_path, b'des (0,2,1)\n(0,"caf\xe9",0)\n(0,"caf\xe8",0)\n'))
    assert {r"caf\xe9", r"caf\xe8"} < set(lts.labels)


@marked
def test_a_history_is_read_behind_a_mark_but_a_value_is_never_guessed(encoding, tmp_path):
    event = '{:type :%s :f :write :value "caf\u00e9" :process 0}\n'
    history = event % "invoke" + event % "ok"
    assert len(read_histories(save(tmp_path, with_mark(history, encoding)))) == 1
    with pytest.raises(TraceError, match="invalid UTF-8"):
        read_histories(save(tmp_path, history.encode("cp1252")))
