"""What all copies have in common: their interface, their limits, and the difference of rows."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from ..indexes import Cure
from ..model import Change, ForeignKeys, NotReplayedError, Row, Value
from ..reasons import TOO_LARGE
from ..sandbox.supervising import Address

ROWS_MAX: Final = 100_000
BYTES_MAX: Final = 100 * 10**6


class Login(NamedTuple):
    """The fields are parameters of all drivers for PostgreSQL."""

    user: str
    password: str


class Route(NamedTuple):
    """How a worker reaches a copy. `name` is that of a database, or the path of a file."""

    system: str
    name: str
    address: Address | None = None
    tables: frozenset[str] = frozenset()
    routines: frozenset[str] = frozenset()  # views and functions, which may use any table
    login: Login | None = None  # a temporary role, instead of the application's
    foreign_keys: ForeignKeys | None = None  # if nothing else leads from one table to another


class Copy:
    """The defaults are those of a store whose content is not compared, and that has no locks."""

    route: Route

    def restore(self, key_offset: int, /) -> None:
        """Undo the last run. Generated keys then begin so much later than the original's would."""
        raise NotImplementedError

    def keep(self) -> None:
        """From now on, `restore` returns to what the last run has left."""
        raise NotImplementedError

    def use_own_role(self) -> None:
        """From now on, workers log in as the application does."""

    def add_indexes(self, _table: str, _cure: Cure, /) -> bool:
        """Call it after `restore`. Return False if it lacks that table, or refuses them."""
        return False

    def drop_indexes(self) -> None:
        """Remove those that were added, if any."""

    def read_changes(self) -> Iterator[Change]:
        return iter(())

    def read_changed_keys(self) -> Iterator[Change]:
        """The same for a cache. It can take long, so it is asked only after a write to one."""
        return iter(())

    def is_blocking(self, _worker: int, /) -> bool:
        """Whether the worker with this process id waits for a lock that the other one holds."""
        return False

    def is_connected(self, _worker: int, /) -> bool:
        return False

    def has_locks(self, _worker: int, /) -> bool:
        """Whether a session of that worker holds a lock, as every open transaction does."""
        return False


class Table(NamedTuple):
    """`key` has the columns of the primary key, if there is one."""

    name: str
    columns: Sequence[str]
    key: Sequence[str]

    def pair_rows(
        self, removed: Sequence[Sequence[Value]], added: Sequence[Sequence[Value]]
    ) -> Iterator[Change]:
        """A removed and an added row with the same key are one update."""
        old: dict[tuple[tuple[str, Value], ...], list[Row]] = {}
        for row in (dict(zip(self.columns, values)) for values in removed):
            old.setdefault(self._read_key(row), []).append(row)
        for row in (dict(zip(self.columns, values)) for values in added):
            key = self._read_key(row)
            yield Change(self.name, key, old[key].pop() if old.get(key) else {}, row)
        yield from (Change(self.name, key, row, {}) for key in old for row in old[key])

    def _read_key(self, row: Row) -> tuple[tuple[str, Value], ...]:
        return tuple((column, row[column]) for column in self.key or self.columns)


def subtract(rows: Counter[Any], others: Counter[Any]) -> list[Any]:
    return list((rows - others).elements())


def check_size(name: str, n_rows: int = 0, n_bytes: int = 0) -> None:
    if n_rows > ROWS_MAX or n_bytes > BYTES_MAX:
        limit = f"{ROWS_MAX:,} rows" if n_rows > ROWS_MAX else f"{BYTES_MAX // 10**6} MB"
        raise NotReplayedError(
            f"the database {name} is too large to copy: it has more than {limit}",
            test_hint="use a test database with only the rows that the requests need",
            kind=TOO_LARGE,
        )
