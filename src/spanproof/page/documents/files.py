"""Files that are open on their own, each with its page below `/files/ID/`."""

from __future__ import annotations

from msgspec import Struct

from spanproof.page.documents.search import Imported


class OpenFile(Struct, frozen=True):
    """Its page and its API are below `/files/{id}/`, until it is closed or the server ends."""

    id: str
    name: str
    imported: Imported


class OpenFiles(Struct, frozen=True):
    """In the order in which they were opened."""

    files: list[OpenFile]
