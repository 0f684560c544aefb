"""How each instrumentation library spells a call, where the semantic conventions do not say it.

`calls/spellings.py` reads this table, so the rules see roles and standard attributes, and no
library's names. To support a library, add a row.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum, StrEnum
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from spanproof.vocabulary import calls as names

_NOTHING: Final[Mapping[Any, Any]] = MappingProxyType({})


class Role(IntEnum):
    """What a span or an event stands for."""

    NONE = 0
    REQUEST = 1  # an incoming one, whatever the span's kind
    PREPARE = 2  # a part of a query, before it runs
    ROWS = 3  # a part of a query: it is open while the result is read
    CHECK = 4  # of a connection, before it is used again
    BATCH = 5  # one round trip; the spans below it are its statements
    CONNECT = 6  # opens a connection
    ACQUIRE = 7  # waits for a connection of a pool; as an event, the end of that wait
    HOLD = 8  # waits for a connection, and lasts until that is returned
    BEGIN = 9
    COMMIT = 10  # an ORM's also has the writes that it had delayed below it
    ROLLBACK = 11
    REPOSITORY = 12  # a method of the application's repository
    ORM_QUERY = 13  # with the eager loads of its result below it
    ORM_FIND = 14  # of one object, by its id
    ORM_SAVE = 15  # of one object; the ORM may delay the write


MAPPING: Final = (Role.REPOSITORY, Role.ORM_QUERY, Role.ORM_FIND, Role.ORM_SAVE, Role.COMMIT)
"""The roles of the spans above an ORM's statements."""
STEPS: Final = (Role.PREPARE, Role.ROWS, Role.CHECK)
"""The roles of the spans that are parts of a query."""


class Library(StrEnum):
    """What the program writes its queries with, as far as the spans show it."""

    HIBERNATE = "hibernate"
    SPRING_DATA = "spring-data"
    MYBATIS = "mybatis"
    JDBC = "jdbc"
    DATABASE_SQL = "database/sql"
    PGX = "pgx"
    GORM = "gorm"
    BUN = "bun"
    SQLX = "sqlx"


DRIVERS: Final = (Library.JDBC, Library.DATABASE_SQL, Library.PGX, Library.SQLX)


class Tracer(StrEnum):
    """What keeps the current span, where that is not OpenTelemetry's own API."""

    MICROMETER = "micrometer"
    TRACING = "tracing"


class TimedEvent(NamedTuple):
    """An event that is written when its work ends, and so stands for a span. All are keys."""

    target: str  # the value of `TARGET`
    seconds: tuple[str, ...]
    statement: tuple[str, ...] = ()
    returned_rows: tuple[str, ...] = ()
    is_slow: tuple[str, ...] = ()  # only slow ones have it


class Instrumentation(NamedTuple):
    """A row applies to the spans of its `scope`, and to those with its `signs` or `prefixes`.

    scope           a pattern for the start of the scope's name, or of Rust's `TARGET`
    signs           attributes that only this library writes
    prefixes        of span names that only this library writes
    spans           patterns for the whole name of a span; of several that fit, the first counts
    marks           attributes that give a span its role, whatever its name
    events          the names of events
    keys            its own attributes, by the standard ones that they stand for
    batch_results   an attribute that lists a result for each statement of a batch
    shortens_lists  it writes any list of values as `(?)`
    shows_rows      a query has a span of the role ROWS, or its own, only once its rows are closed
    without_rows    a pattern for the names of the spans whose statement has no rows to close
    hides_begin     it records the end of a transaction, but may not record its BEGIN
    records_ends    it records COMMIT and ROLLBACK like BEGIN, and nothing rolls back by itself
    needs_transaction  it writes, locks and saves only within a transaction
    transactional   a pattern for the methods that begin a transaction unless one is open
    statements      a pattern that finds the library's statements, whoever recorded them
    """

    title: str
    meaning: str  # for the manual
    source: str
    library: Library | None = None
    scope: str = ""
    signs: tuple[str, ...] = ()
    prefixes: tuple[str, ...] = ()
    spans: Mapping[Role, str] = _NOTHING
    marks: Mapping[Role, tuple[str, ...]] = _NOTHING
    events: Mapping[Role, str] = _NOTHING
    keys: Mapping[tuple[str, ...], tuple[str, ...]] = _NOTHING
    timed_events: tuple[TimedEvent, ...] = ()
    batch_results: tuple[str, ...] = ()
    shortens_lists: bool = False
    shows_rows: bool = False
    without_rows: str = ""
    hides_begin: bool = False
    records_ends: bool = False
    needs_transaction: bool = False
    transactional: str = ""
    statements: str = ""
    tracer: Tracer | None = None


TARGET: Final = ("target",)  # Rust's `tracing` has one scope, and names the module here
# The targets whose requests always get the status of their response
# (davidB/tracing-opentelemetry-instrumentation-sdk, http/http_server.rs).
STATUS_TARGETS: Final = ("otel::tracing",)
BUSY_NS: Final = ("busy_ns",)  # for which a span of `tracing` was entered
IDLE_NS: Final = ("idle_ns",)
_AGENT: Final = "open-telemetry/opentelemetry-java-instrumentation"

INSTRUMENTATIONS: Final = (
    Instrumentation(
        "JDBC, in Java's agent",
        "It shortens every list to `(?)`. With its flags, it has the wait for a connection and "
        "the end of a transaction.",
        f"{_AGENT}, instrumentation/jdbc, and its SQL sanitizer",
        Library.JDBC,
        scope=r"io\.opentelemetry\.jdbc",
        # Both need flags: jdbc-datasource.enabled, and jdbc.experimental.transaction.enabled.
        spans={
            Role.ACQUIRE: r"\S*\.getConnection",
            Role.COMMIT: "COMMIT",
            Role.ROLLBACK: "ROLLBACK",
        },
        shortens_lists=True,
        hides_begin=True,
    ),
    Instrumentation(
        "Hibernate, in Java's agent",
        "Queries, lookups by id, saves and commits. Its aliases show it also where it has no "
        "spans.",
        f"{_AGENT}, instrumentation/hibernate",
        Library.HIBERNATE,
        scope=r"io\.opentelemetry\.hibernate",
        spans={
            Role.COMMIT: r"Transaction\.commit",
            Role.ORM_FIND: r"Session\.(?:find|get|load)\b.*",
            Role.ORM_SAVE: r"Session\.(?:persist|merge|save\w*|update|delete|remove)\b.*",
            Role.ORM_QUERY: r"(?!Session\.).*",
        },
        hides_begin=True,
        needs_transaction=True,
        # Its aliases: `p1_0.id` since version 6, and `pets0_.id as id1_4_` before.
        statements=r"(?i)\b[a-z]\w*\d_\d+\.[\w\"`]|\b\w+\d_\.\S+ as \w+\d_\b",
    ),
    Instrumentation(
        "Spring Data, in Java's agent",
        "The methods of repositories.",
        f"{_AGENT}, instrumentation/spring/spring-data",
        Library.SPRING_DATA,
        scope=r"io\.opentelemetry\.spring-data",
        spans={Role.REPOSITORY: ".*"},
        # Spring Data JPA's reference, "Transactionality". An application seldom declares this one.
        transactional=r".*\.findById",
    ),
    Instrumentation(
        "MyBatis, in Java's agent",
        "The methods of mappers, with the flag `mybatis.enabled`.",
        f"{_AGENT}, instrumentation/mybatis-3.2",
        Library.MYBATIS,
        scope=r"io\.opentelemetry\.mybatis",
        spans={Role.REPOSITORY: ".*"},
    ),
    Instrumentation(
        "spanproof's extension of Java's agent",
        "A connection of HikariCP that is used for long, from the wait for it until its return.",
        "probe/java/extension/Pools.java",
        scope=r"spanproof\.java",
        spans={Role.HOLD: "connection"},
        events={Role.ACQUIRE: "acquired"},
    ),
    Instrumentation(
        "datasource-micrometer",
        "The statement, its rows, the size of a batch, and each connection with its commits.",
        "jdbc-observations/datasource-micrometer, DataSourceObservationListener",
        Library.JDBC,
        signs=("jdbc.datasource.name", "jdbc.query[0]"),
        spans={Role.HOLD: "connection", Role.ROWS: "result-set|generated-keys"},
        events={Role.ACQUIRE: "acquired", Role.COMMIT: "commit", Role.ROLLBACK: "rollback"},
        keys={names.STATEMENT: ("jdbc.query[0]",)},
        batch_results=("jdbc.row-affected",),
        tracer=Tracer.MICROMETER,
        hides_begin=True,
    ),
    Instrumentation(
        "Micrometer, in Spring Boot",
        "The method and the status of requests and calls.",
        "Spring Framework's reference, Observability Support",
        scope=r"org\.springframework\.boot|io\.micrometer",
        keys={names.METHOD: ("method",), names.HTTP_STATUS: ("status",)},
        tracer=Tracer.MICROMETER,
    ),
    Instrumentation(
        "otelsql",
        "The spans that prepare a query, check its connection and read its rows, and both ends "
        "of a transaction.",
        "XSAM/otelsql, methods.go and rows.go",
        Library.DATABASE_SQL,
        scope=r"github\.com/XSAM/otelsql",
        prefixes=("sql.conn", "sql.stmt.", "sql.tx.", "sql.rows"),
        spans={
            Role.PREPARE: r"sql\.conn\.prepare",
            Role.ROWS: r"sql\.rows",
            Role.CHECK: r"sql\.conn\.reset_session",
            Role.CONNECT: r"sql\.connector\.connect",
            Role.BEGIN: r"sql\.conn\.begin_tx",
            Role.COMMIT: r"sql\.tx\.commit",
            Role.ROLLBACK: r"sql\.tx\.rollback",
        },
        without_rows=r"sql\.(?:conn|stmt)\.exec",
        shows_rows=True,
    ),
    Instrumentation(
        "Uptrace's otelsql",
        "Preparations, new connections, and both ends of a transaction.",
        "uptrace/opentelemetry-go-extra, otelsql/driver.go and tx.go",
        Library.DATABASE_SQL,
        scope=r"github\.com/uptrace/opentelemetry-go-extra/otelsql",
        spans={
            Role.PREPARE: r"db\.Prepare",
            Role.CONNECT: r"db\.Connect",
            Role.BEGIN: r"db\.Begin",
            Role.COMMIT: r"tx\.Commit",
            Role.ROLLBACK: r"tx\.Rollback",
        },
    ),
    Instrumentation(
        "otelpgx",
        "Preparations, batches, and the wait for a connection.",
        "exaring/otelpgx, tracer.go",
        Library.PGX,
        scope=r"github\.com/exaring/otelpgx",
        spans={
            Role.PREPARE: "(?s)prepare .*",
            Role.BATCH: "batch start",
            Role.CONNECT: "connect",
            Role.ACQUIRE: r"pool\.acquire",
        },
        marks={Role.PREPARE: ("pgx.prepare_stmt.name",)},
        records_ends=True,  # pgx sends them as statements (jackc/pgx, tx.go)
        shows_rows=True,
    ),
    Instrumentation(
        "GORM's plugin",
        "It follows the conventions. Its scope chooses the advice.",
        "go-gorm/opentelemetry, tracing/tracing.go",
        Library.GORM,
        scope=r"gorm\.io/plugin/opentelemetry",
    ),
    Instrumentation(
        "bunotel",
        "It follows the conventions. Its scope chooses the advice.",
        "uptrace/bun, extra/bunotel/otel.go",
        Library.BUN,
        scope=r"github\.com/uptrace/bun",
    ),
    Instrumentation(
        "sqlx",
        "Each query and each slow wait for a connection is an event, which becomes a span.",
        "launchbadge/sqlx, sqlx-core/src/logger.rs and pool/inner.rs",
        Library.SQLX,
        scope="sqlx::",
        spans={Role.ACQUIRE: "sqlx::pool::acquire"},
        hides_begin=True,  # sqlx-postgres/src/transaction.rs sends it past the logger
        timed_events=(
            # A statement of up to four words is only in the summary.
            TimedEvent(
                "sqlx::query",
                seconds=("elapsed_secs",),
                statement=("db.statement", "summary"),
                returned_rows=("rows_returned",),
                is_slow=("slow_threshold",),
            ),
            # Older versions misspell the key.
            TimedEvent("sqlx::pool::acquire", ("acquired_after_secs", "aquired_after_secs")),
        ),
    ),
    Instrumentation(
        "SeaORM",
        "Both ends of a transaction, with its feature `tracing-spans`.",
        "SeaQL/sea-orm, src/database/transaction.rs",
        scope="sea_orm::",
        spans={
            Role.BEGIN: r"sea_orm\.begin",
            Role.COMMIT: r"sea_orm\.commit",
            Role.ROLLBACK: r"sea_orm\.rollback",
        },
        tracer=Tracer.TRACING,
    ),
    # axum-tracing-opentelemetry and reqwest-tracing follow the conventions, and need no more.
    Instrumentation(
        "Rust's tracing, with axum and tower-http",
        "A span with an HTTP method and a path is a request, if it is a root or has the target "
        "or the events of `TraceLayer`. So is a root with a status and a name such as `GET /a`.",
        "tower-rs/tower-http, trace/make_span.rs and on_response.rs; tokio-rs/axum, "
        "examples/tracing-aka-logging; tokio-rs/tracing-opentelemetry, layer.rs",
        scope="tower_http::",
        signs=BUSY_NS,
        tracer=Tracer.TRACING,
        marks={Role.REQUEST: ("method",)},
        events={Role.REQUEST: "finished processing request"},  # it has the status
        keys={
            names.METHOD: ("method",),
            names.PATH: ("uri", "path"),
            names.ROUTE: ("matched_path", "route"),
            names.HTTP_STATUS: ("status", "status_code"),
        },
    ),
)
