"""One table for the operations of all files of the index, of bounded size."""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers
from spanproof.calls.label_words import words_max_after
from spanproof.calls.labels import NAMES_MIN
from spanproof.calls.rare_words import MANY, Crowds, Words, condense_words, find_crowds
from spanproof.errors import LimitError
from spanproof.findings import replays
from spanproof.serve.query.columns import TEXTS, Source, SpanColumns
from spanproof.table.texts import MASK, Style, Texts, encode_texts
from spanproof.vocabulary.otlp import SpanKind

OPERATIONS_MAX: Final = 30_000  # further ones lose their label; twice as many are too many
PLACEHOLDER: Final = "{id}"
_CROWDED: Final = (
    5000  # operations of a file, beyond which its ids are masked at once, which is slow
)


class Operation(NamedTuple):
    """As in the index. `label` is None if there was no room for it.

    - `is_name`: the label is the name of a span that is no client, so it may have an id.
    - `is_masked`: an id has been taken out of the label.
    """

    service: str
    label: str | None
    peer: str
    host: str
    kind: int
    failed: bool
    is_pending: bool
    needs_trace: bool = False
    is_of_ai: bool = False
    is_query: bool = False
    is_name: bool = False
    is_masked: bool = False


class OperationTable:
    """`operations`, and the columns of some of their fields, grow with each file."""

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        self.service, self.kind = np.zeros(0, np.int32), np.zeros(0, np.uint8)
        self.is_pending, self.is_of_ai = np.zeros(0, np.bool_), np.zeros(0, np.bool_)
        self.is_query = np.zeros(0, np.bool_)
        self.is_replay = np.zeros(0, np.bool_)  # a record of `dev --races`
        self._numbers: dict[Operation, int] = {}
        self._of_hash: dict[int, int] = {}
        self._services: dict[str, int] = {}
        self._of_file: dict[Source, Int32] = {}

    @property
    def sources(self) -> list[Source]:
        """Of its files, in their order."""
        return list(self._of_file)

    @property
    def is_large(self) -> bool:
        """Otherwise, its files have no effect on the labels of a further one."""
        return 3 * len(self.operations) > OPERATIONS_MAX

    def extend(self, files: Sequence[SpanColumns]) -> OperationTable:
        """A copy that also has these files. Raises LimitError."""
        table = OperationTable()
        vars(table).update({name: copy.copy(value) for name, value in vars(self).items()})
        for file in files:
            if file.source not in table._of_file:
                table._of_file[file.source] = table._number(file)
        table._extend_columns()
        return table

    def number(self, file: SpanColumns) -> Int32:
        """For each operation of one of its files."""
        return self._of_file[file.source]

    def finish(self, files: Sequence[SpanColumns]) -> None:
        """Blank the operations that none of these files has, and mask numbered names.

        Operations keep their numbers, so some may then be equal.
        """
        is_unused = np.ones(len(self.operations), np.bool_)
        for file in files:
            is_unused[self.number(file)] = False
        for at in np.flatnonzero(is_unused).tolist():
            self.operations[at] = Operation("", None, "", "", 0, failed=False, is_pending=False)
        names = [one.label or "" if one.is_name else "" for one in self.operations]
        for at, (name, masked) in enumerate(zip(names, _mask_numbered(names), strict=True)):
            if masked != name:
                self.operations[at] = self.operations[at]._replace(label=masked, is_masked=True)

    def _number(self, file: SpanColumns) -> Int32:
        own = file.operations
        if own.size > _CROWDED or 3 * len(self.operations) > 2 * OPERATIONS_MAX:
            return np.array([*map(self._add, _read(file, own, masks=True))], np.int32)
        hashes = own["hash"].tolist()  # the texts are read only if some are new
        if new := [at for at, key in enumerate(hashes) if key not in self._of_hash]:
            added = map(self._add, _read(file, own[new], masks=False))
            self._of_hash.update(zip(own["hash"][new].tolist(), added, strict=True))
        return np.array([*map(self._of_hash.__getitem__, hashes)], np.int32)

    def _extend_columns(self) -> None:
        new = self.operations[self.kind.size :]
        services = [self._services.setdefault(one.service, len(self._services)) for one in new]
        self.service = np.append(self.service, np.array(services, np.int32))
        self.kind = np.append(self.kind, np.array([one.kind for one in new], np.uint8))
        is_pending = np.array([one.is_pending for one in new], np.bool_)
        self.is_pending = np.append(self.is_pending, is_pending)
        self.is_of_ai = np.append(self.is_of_ai, np.array([one.is_of_ai for one in new], np.bool_))
        self.is_query = np.append(self.is_query, np.array([one.is_query for one in new], np.bool_))
        is_replay = np.array([one.label == replays.SPAN for one in new], np.bool_)
        self.is_replay = np.append(self.is_replay, is_replay)

    def _add(self, operation: Operation) -> int:
        if len(self.operations) >= OPERATIONS_MAX and operation not in self._numbers:
            kept = operation.service, None, operation.peer, "", *operation[4:7]
            operation = Operation(*kept, is_query=operation.is_query)
        if operation not in self._numbers:
            if len(self.operations) >= 2 * OPERATIONS_MAX:
                raise LimitError("there are too many different operations")
            self._numbers[operation] = len(self.operations)
            self.operations.append(operation)
        return self._numbers[operation]


def _read(file: SpanColumns, own: np.ndarray, *, masks: bool) -> Iterator[Operation]:
    """These of the file's operations. If it `masks` their ids, they must be all."""
    service, name, label, peer, host = (
        np.array(file.read_texts(field), object)[own[field]] for field in TEXTS
    )
    is_client, masked = own["kind"] == SpanKind.CLIENT, label.copy()
    is_name = (name == label) & ~is_client & ~own["is_of_ai"]
    if masks:
        masked[is_name] = _mask_numbered(label[is_name].tolist())
        is_call, operation = is_client | own["needs_trace"], file.read_operation()
        for chosen, limit in ((is_call, words_max_after), (~is_call, lambda _first: MANY)):
            texts = encode_texts(masked.tolist()).only(chosen)
            masked[chosen] = np.array(_mask_rare(texts, operation, limit), object)[chosen]
    flags = (own[field] for field in ("kind", "failed", "is_pending", "needs_trace", "is_of_ai"))
    columns = service, masked, peer, host, *flags, own["is_query"], is_name, masked != label
    return map(Operation, *(column.tolist() for column in columns))


def _mask_numbered(names: Sequence[str]) -> list[str]:
    """Enough names that differ only in a number lose it, as in `calls/labels.py`."""
    templates = encode_texts(names).templates(Style.NAME).to_list()
    of_name = {
        name: template.replace(MASK, PLACEHOLDER)
        for name, template in zip(names, templates, strict=True)
    }
    n_names = Counter(of_name.values())
    return [
        masked if n_names[masked := of_name[name]] >= NAMES_MIN or masked in of_name else name
        for name in names
    ]


def _mask_rare(labels: Texts, operation: Integers, words_max: Callable[[str], int]) -> list[str]:
    """`labels` are by operation, and `operation` is by span."""
    if not labels.present.any():
        return labels.to_list()
    rows = np.append(np.arange(labels.codes.size), operation)
    words, settled = Words(labels.take(rows), words_max), list[Crowds]()
    while (crowds := find_crowds(condense_words(words.count(settled)))).beginnings.size:
        settled.append(crowds)
    masked = words.mask(settled).take(rows[: labels.codes.size]).to_list()
    return [label.replace(MASK, PLACEHOLDER) for label in masked]
