"""The programs in examples/go, examples/rust and examples/spring, and the bug of each route.

New advice for these languages needs a faulty route, its twin, and a `Case` here. The stage
`languages` of `.ci/run` builds the programs.
"""

import signal
from pathlib import Path
from typing import NamedTuple

from tests.support.paths import ROOT

LOOP = "pattern.n_plus_one"
LOST = "propagation.lost"
EMPTY_POOL = "pattern.pool_timeout"
FAILURE = "status.origin"
TIMED = {"pattern.gap", "pattern.slow_query", "pattern.blocked_server", "skew.contradiction"}
"""A busy machine, or a JVM that still loads classes, can cause these in any route."""


class Case(NamedTuple):
    """A faulty route. The same path below /fixed is its twin, to which `advice` was applied.

    Both first get `request`, which succeeds. If that does not show the bug, they then get
    `provoking` in each of `rounds`, whose numbers say how many requests are sent at once.
    """

    request: str
    code: str
    advice: tuple[str, ...]
    provoking: str = ""
    rounds: tuple[int, ...] = (1, 1)


class Program(NamedTuple):
    """`command` runs in `folder`, and `{}` in it stands for the folder of the built files.

    `last` is the request before the signal `ending`, which has a loop of queries.
    """

    folder: Path
    command: tuple[str, ...]
    cases: dict[str, Case]
    last: str
    variables: tuple[tuple[str, str], ...] = ()
    ending: signal.Signals = signal.SIGINT


GO = {
    "sql-lookups": Case("GET /sql/titles", LOOP, ("IN (",)),
    "gorm-relation": Case("GET /gorm/authors", LOOP, ("Preload",)),
    "gorm-inserts": Case("POST /gorm/notes", LOOP, ("Create", "slice")),
    "bun-relation": Case("GET /bun/authors", LOOP, ("Relation",)),
    "bun-lookups": Case("GET /bun/books", LOOP, ("one query", "IN (")),
    "pgx-lookups": Case("GET /pgx/titles", LOOP, ("= ANY($1)",)),
    "pgx-inserts": Case("POST /pgx/notes", LOOP, ("pgx.Batch",)),
    "no-context": Case("GET /sql/count", LOST, ("pass the request's ctx",), rounds=(1,) * 5),
    "panic": Case("GET /reader?id=1", FAILURE, ("panic",), "GET /reader?id=9"),
    "goroutine": Case("POST /signup", FAILURE, ("context.WithoutCancel",), rounds=(1,) * 5),
    "sql-open-rows": Case(
        "GET /sql/share?id=0", EMPTY_POOL, ("defer rows.Close()",), "GET /sql/share?id=1"
    ),
    # This comes last, because it empties its pool for good.
    "pgx-open-rows": Case(
        "GET /pgx/has-books?id=0",
        EMPTY_POOL,
        ("defer rows.Close()",),
        "GET /pgx/has-books?id=1",
        (1,) * 4,
    ),
}
RUST = {
    "lookups": Case("GET /titles/200", LOOP, ("IN (",)),
    "spawn": Case("GET /count", LOST, (".in_current_span()",), rounds=(1,) * 30),
    "enter": Case("GET /price", "propagation.leaked", (".instrument(",), rounds=(4, 4)),
    "blocking": Case("GET /cover", "pattern.blocked_server", ("spawn_blocking",)),
    "panic": Case("GET /readers/1", FAILURE, ("return an error",), "GET /readers/9"),
}
BATCH_FETCHING = ("@BatchSize(size = 50)", "default_batch_fetch_size=50")
SPRING = {
    "lazy-collection": Case("GET /authors", LOOP, BATCH_FETCHING, rounds=()),
    "lazy-to-one": Case("GET /books", LOOP, BATCH_FETCHING, rounds=()),
    "eager": Case("GET /reviews", LOOP, BATCH_FETCHING, rounds=()),
    "find-by-id": Case("GET /titles", LOOP, ("findAllById",)),
    "derived-query": Case("GET /ids", LOOP, ("In(",)),
    "jdbc-template": Case("GET /jdbc/titles", LOOP, ("IN (",)),
    "save": Case("POST /notes/600", LOOP, ("saveAll", "hibernate.jdbc.batch_size=50"), rounds=()),
    "identity": Case("POST /members/600", LOOP, ("IDENTITY", "sequence"), rounds=()),
    "call-in-transaction": Case(
        "POST /loans/1", "pattern.call_in_transaction", ("before the transaction",)
    ),
    "early-message": Case(
        "POST /signup", "pattern.sent_before_commit", ("@TransactionalEventListener",)
    ),
    "requires-new": Case(
        "POST /renewals/{n}", EMPTY_POOL, ("on the first connection",), rounds=(2, 2)
    ),
}

LIBRARY_WORDS = {
    r"GORM|Preload": "go-gorm",
    r"\bbun\b": "go-bun",
    r"\bpgx": "go-pgx",
    r"context\.With|\bdefer\b": "go-",
    r"[Tt]okio|sqlx|spawn": "rust-",
    r"Hibernate|JPA|@BatchSize|@EntityGraph": "spring-(?!jdbc)",
    r"Django|SQLAlchemy|Prisma|Sequelize|asyncio|on_commit|Rails|EF Core": "no case",
}
"""Words of advice, and the cases that may get them."""

AGENT = "opentelemetry-javaagent-2.34.0.jar"
JAVA = ("java", "-XX:TieredStopAtLevel=1", f"-javaagent:{{}}/{AGENT}", "-jar", "{}/library.jar")
AGENT_ALONE = (
    *((f"OTEL_RESOURCE_PROVIDERS_{cloud}_ENABLED", "false") for cloud in ("AWS", "AZURE", "GCP")),
    ("OTEL_INSTRUMENTATION_SPANPROOF_ENABLED", "false"),  # tests/java has the extension
)
PROGRAMS = {
    "go": Program(ROOT / "examples/go", ("{}/library-go",), GO, "GET /sql/titles"),
    "go-trimpath": Program(
        ROOT / "examples/go",
        ("{}/library-go-trimpath",),
        {},
        "GET /sql/titles",
        ending=signal.SIGTERM,
    ),
    "rust": Program(
        ROOT / "examples/rust",
        ("{}/library-rust",),
        RUST,
        "GET /titles/200",  # more queries than a span keeps events by default
        variables=(("RUST_LOG", "error"),),  # which must not hide requests or queries
    ),
    "spring": Program(
        ROOT / "examples/spring",
        JAVA,
        SPRING,
        "GET /titles",
        variables=AGENT_ALONE,
    ),
    "spring-connections": Program(
        ROOT / "examples/spring",
        JAVA,
        {"requires-new": SPRING["requires-new"]},
        "GET /titles",
        variables=(
            *AGENT_ALONE,
            ("OTEL_INSTRUMENTATION_JDBC_DATASOURCE_ENABLED", "true"),
            ("OTEL_INSTRUMENTATION_JDBC_EXPERIMENTAL_TRANSACTION_ENABLED", "true"),
        ),
    ),
}
