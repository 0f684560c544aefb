"""A line is followed through the versions of its file, also while that is being saved."""

import pytest

from spanproof.findings.spans import SourceLine
from spanproof.report.project import files


@pytest.mark.parametrize("emptied_ns", [10, 20], ids=["with the old time", "with a new time"])
def test_a_file_that_is_empty_for_a_moment_keeps_its_last_version(
    tmp_path, monkeypatch, emptied_ns
):
    path = tmp_path / "views.py"
    for changed_ns, text in ((10, "a\nb\n"), (emptied_ns, ""), (20, "new\na\nb\n")):
        monkeypatch.setattr(files, "read_change_time", lambda _status, ns=changed_ns: ns)
        path.write_text(text)
        files.read_source(tmp_path, str(path))
    assert files.follow_line(tmp_path, SourceLine(str(path), 2), 11) == 3
