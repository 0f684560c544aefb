"""What a caller hands over in place of paths → the bytes that a file of it would hold.

Decides what is a document (bytes, parsed JSON, the SDK's spans) and what is a mistake.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.recording.contents import Document
from spanproof.recording.files import Paths
from spanproof.vocabulary.dialects import SDK_OBJECTS

_TAKEN: Final = (
    "give a path, the bytes of a trace, its parsed JSON, a Table, or the SDK's finished spans"
)


def paths_or_document(source: Any) -> Paths | Document:
    """Of what is not `plainly_paths`, as it is now. Raises UsageError for what is neither."""
    if isinstance(source, str):
        raise UsageError("this is JSON text, not a path", "give its bytes: text.encode()")
    if isinstance(source, bytes | bytearray | memoryview):
        return Document("bytes", bytes(source))
    if isinstance(source, Mapping):
        return _parsed(source)
    for method, instead in (("read", "its bytes"), ("SerializeToString", "SerializeToString()")):
        if hasattr(source, method):
            raise UsageError(f"expected a trace, not {type(source).__name__}", f"give {instead}")
    if type(source).__module__.startswith("pyarrow"):
        found = f"expected a trace, not pyarrow's {type(source).__name__}"
        raise UsageError(found, "give the path of its Parquet file")
    if hasattr(source, "get_finished_spans"):
        return _spans(list(source.get_finished_spans()))
    items = list(source) if isinstance(source, Iterable) else [source]
    if not items:
        raise UsageError("no files or spans were given", _TAKEN)
    if isinstance(items[0], str | os.PathLike):
        return items
    return _parsed(items) if isinstance(items[0], Mapping | list) else _spans(items)


def _parsed(document: object) -> Document:
    def plain(value: object) -> object:
        if isinstance(value, Mapping):
            return dict(value)
        if isinstance(value, Decimal):
            return int(value) if value == value.to_integral_value() else float(value)
        raise TypeError(f"it holds a {type(value).__name__}")

    try:
        return Document("document", json.dumps(document, default=plain).encode())
    except (TypeError, ValueError, ArithmeticError, RecursionError) as error:
        raise UsageError(f"the document is not JSON: {error}", _TAKEN) from None


def _spans(spans: list[Any]) -> Document:
    from spanproof.formats.consoles import objects

    if not spans:
        raise UsageError("the exporter has no spans", "end them, and flush: provider.force_flush()")
    if strange := [span for span in spans if not objects.is_span(span)]:
        raise UsageError(f"expected a path or a trace, not {type(strange[0]).__name__}", _TAKEN)
    try:
        return Document("spans", objects.request_of(spans), SDK_OBJECTS)
    except (AttributeError, TypeError, KeyError, ValueError, OverflowError) as error:
        raise UsageError(f"these are not the SDK's finished spans: {error}", _TAKEN) from None
