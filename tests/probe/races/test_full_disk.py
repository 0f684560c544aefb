"""A full disk is named, whichever of the two temporary folders is on it."""

import errno
from types import SimpleNamespace

import pytest

from spanproof.probe import spool
from spanproof.probe.races.copies import folder


@pytest.mark.parametrize("full", ["/of/copies", "/of/dev"])
def test_the_folder_without_room_is_named(monkeypatch, full):
    monkeypatch.setattr(folder.tempfile, "tempdir", "/of/copies")
    monkeypatch.setattr(spool, "races", "/of/dev/spanproof-abc/races/socket")
    monkeypatch.setattr(
        folder.shutil, "disk_usage", lambda path: SimpleNamespace(free=path != full)
    )
    error = folder.describe_full_disk(OSError(errno.ENOSPC, "No space left on device"))
    assert error.text.startswith(f"the disk of {full} is full")
