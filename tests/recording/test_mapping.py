"""Names of one's own: `spanproof.toml`, and the table that it changes."""

from __future__ import annotations

from pathlib import Path

import pytest
from tests.support.executions import lines, read, recorded_spans

from spanproof.errors import UsageError
from spanproof.recording.names import read_names, renamed
from spanproof.table import Table
from spanproof.vocabulary.attributes import THREAD_ID

THEIRS = """
[map]
"their.lock" = "lock_name"
mutex_taken = "lock_acquire"   # a span
"mutex given" = "lock_release"
tid = "thread.id"
"""


def written(folder: Path, text: str | bytes) -> str:
    path = folder / "spanproof.toml"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    return str(path)


def theirs() -> Table:
    fields = {"their.lock": "accounts", "tid": 7}
    return recorded_spans(("mutex_taken", 1, 1, fields), ("mutex given", 2, 2, fields))


def test_a_trace_with_names_of_its_own_can_be_judged(tmp_path: Path) -> None:
    assert len(read(theirs())) == 0
    table, n = renamed(theirs(), read_names(written(tmp_path, THEIRS)))
    table.validate()
    assert n == 6
    assert lines(read(table)) == ["thread 7 ACQUIRE accounts", "thread 7 RELEASE accounts"]


def test_what_has_none_of_the_names_is_the_same_table() -> None:
    table = theirs()
    assert renamed(table, {"unheard": "of", "tid": "tid"}) == (table, 0)
    assert renamed(Table.empty(), {"a": "b"})[1] == 0


def test_names_are_replaced_all_at_once() -> None:
    """So two can be exchanged, and a name that is there already is not doubled in the texts."""
    table = recorded_spans(("a", 1, 2, {"x": 1, "y": 2, "z": 3}))
    changed, n = renamed(table, {"x": "y", "y": "x", "z": THREAD_ID})
    assert n == 3
    assert [changed.attribute("spans", key) for key in ("x", "y", THREAD_ID)] == [[2], [1], [3]]
    merged, _n = renamed(table, {"z": "x"})
    assert merged.codes("span_attributes", "key")[1].to_pylist().count("x") == 1


def test_the_working_directory_is_looked_into(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert read_names() == {}
    written(tmp_path, THEIRS)
    assert read_names()["their.lock"] == "lock_name"


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("[map]\na = 1", "2: 'a' is mapped to 1, which is not a name"),
        ('[map]\na = ""', "2: 'a' is mapped to '', which is not a name"),
        ('[map]\n\nb.c = "d"', "3: 'b' holds a table"),
        ('[map]\na = "b"\n[maps]', "3: 'maps' is not known here"),
        ('map = "a"', "1: 'map' is not known here"),
        ('[map]\na = "b"\na = "c"', "3: cannot overwrite a value"),
        ('[map]\na = "b', "2: "),
        (b"[map]\n\xff", "2: invalid statement"),
    ],
)
def test_a_mistake_is_told_with_its_line(tmp_path: Path, text: str | bytes, said: str) -> None:
    path = written(tmp_path, text)
    with pytest.raises(UsageError) as caught:
        read_names(path)
    assert caught.value.message.startswith(f"{path}:{said}")


def test_a_file_that_cannot_be_read_is_told(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(UsageError, match="No such file"):
        read_names(str(tmp_path / "none.toml"))
    monkeypatch.setattr("spanproof.guards.reading.BYTES_MAX", 10)
    with pytest.raises(UsageError, match="over the limit of 10 bytes"):
        read_names(written(tmp_path, THEIRS))
