"""A table is read as people write YAML, and no part of its file is skipped."""

import pytest

from spanproof.errors import TraceError
from spanproof.topics.machines.turing.answer import machines

TABLE = """\
states: [go, yes]
input_alphabet: [1, "#"]
tape_alphabet: [1, "#", _]
start: go
accept: yes
delta:
  go:
    1: [go, 1, R]
    "#": [go, 1, R]
    _: [yes, _, R]
"""


def read(tmp_path, text, encoding="utf-8", name="m.yaml"):
    (tmp_path / name).write_bytes(text.encode(encoding))
    return [named.machine for named in machines(str(tmp_path / name))]


@pytest.mark.integration
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    "text",
    [
        f"---\n{TABLE}",
        f"# a comment\n\n--- # another\n{TABLE}...\n",
        f"%YAML 1.2\n---\n{TABLE}---\n",
        f"---\n{TABLE}".replace("\n", "\r\n"),
        TABLE.replace("1: [go, 1, R]", "1: &on [go, 1, R]").replace('": [go, 1, R]', '": *on'),
    ],
    ids=["marker", "comments", "directive", "crlf", "alias"],
)
def test_every_way_to_write_a_table(tmp_path, text, encoding):
    assert read(tmp_path, text, encoding, "m") == read(tmp_path, TABLE)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        (f"{TABLE}---\n{TABLE}", "line 12: a second document"),
        (TABLE.replace('"#": ', "#: "), "line 9: YAML takes this entry for a comment"),
        ("---\n", "not a mapping"),
    ],
    ids=["second", "comment", "empty"],
)
def test_what_yaml_would_skip_is_refused(tmp_path, text, words):
    with pytest.raises(TraceError, match=words):
        read(tmp_path, text)


def test_a_file_of_lines_may_begin_with_the_undefined_machine(tmp_path):
    assert len(read(tmp_path, "---\n1RB1LB_1LA1RZ\n", name="m.txt")) == 2
