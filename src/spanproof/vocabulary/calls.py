"""The attributes that describe a remote call; for each, the current name first, then older ones.

Source: OpenTelemetry semantic conventions for HTTP, database, RPC, messaging and generative AI
spans, the deprecated attributes in their registry, and the migration guide for RPC.
"""

from __future__ import annotations

from typing import Final

METHOD: Final = ("http.request.method", "http.method")
URL: Final = ("url.full", "http.url")
PATH: Final = ("url.path", "http.target", "http.path")  # the second has the query; Zipkin's tag
ROUTE: Final = ("http.route",)
URL_TEMPLATE: Final = ("url.template",)  # a client's route
HTTP_STATUS: Final = ("http.response.status_code", "http.status_code")
RPC_STATUS: Final = ("rpc.status_code", "rpc.response.status_code", "rpc.grpc.status_code")
PEER_SERVICE: Final = ("server.service.name", "service.peer.name", "peer.service")
PEER: Final = ("server.address", "net.peer.name", *PEER_SERVICE)
PEER_PORT: Final = ("server.port", "net.peer.port")
DB_SYSTEM: Final = ("db.system.name", "db.system")
# What names a callee that has no spans of its own, the best first.
CALLEE: Final = (*PEER_SERVICE, *DB_SYSTEM, "server.address", "net.peer.name")
CLIENT_ADDRESS: Final = ("client.address", "http.client_ip")
ASGI_EVENT: Final = ("asgi.event.type",)
# Source: openzipkin/brave, instrumentation/mysql8 and p6spy; openzipkin/brave-cassandra.
STATEMENT_OF_BRAVE: Final = ("sql.query", "cassandra.query")
STATEMENT: Final = ("db.query.text", "db.statement", *STATEMENT_OF_BRAVE)
# Prefixes of a query's values; the last two are those of Python's drivers and of Node's pg.
PARAMETERS: Final = (
    "db.query.parameter.",
    "db.operation.parameter.",
    "db.statement.parameters",
    "db.postgresql.values",
)
# With those of otelpgx and of nhatthm's otelsql, which no rule compares.
RECORDED_VALUES: Final = (*PARAMETERS, "pgx.query.parameters", "db.sql.args.")
DATABASE: Final = ("db.namespace", "db.name")
DB_STATUS: Final = ("db.response.status_code",)
SUMMARY: Final = ("db.query.summary", "db.stored_procedure.name")
DB_OPERATION: Final = ("db.operation.name", "db.operation")
COLLECTION: Final = (
    "db.collection.name",
    "db.sql.table",
    "db.mongodb.collection",
    "db.cassandra.table",
    "db.cosmosdb.container",
    "aws.dynamodb.table_names",  # a list
)
# The last two are those of the instrumentations for redis-py and go-redis.
RETURNED_ROWS: Final = ("db.response.returned_rows",)
BATCH_SIZE: Final = ("db.operation.batch.size", "db.redis.pipeline_length", "db.redis.num_cmd")
RPC_SERVICE: Final = ("rpc.service",)
RPC_METHOD: Final = ("rpc.method",)  # since conventions 1.39, "service/method"
GRAPHQL_OPERATION: Final = ("graphql.operation.name",)
SOURCE_FILE: Final = ("code.file.path", "code.filepath")
SOURCE_FUNCTION: Final = ("code.function.name", "code.function")
SOURCE_CLASS: Final = ("code.namespace",)  # since conventions 1.30, part of the function's name
SOURCE_LINE: Final = ("code.line.number", "code.lineno")
THREAD: Final = ("thread.name",)
# Of the probe of `spanproof dev` (probe/calls.py, probe/origins.py, probe/spans.py).
RELATION: Final = ("spanproof.orm.relation",)
RELATION_FIX: Final = ("spanproof.orm.fix",)
DECLARATION: Final = ("spanproof.orm.declaration",)
ORM: Final = ("spanproof.orm.name",)
BUILT_AT: Final = ("spanproof.orm.built_at",)
TRAITS: Final = ("spanproof.orm.traits",)
ORIGIN: Final = ("spanproof.orm.origin",)
ORIGIN_RUN: Final = ("spanproof.orm.origin_run",)
ORIGIN_ROWS: Final = ("spanproof.orm.origin_rows",)
LOAD: Final = ("spanproof.orm.load",)
LOAD_OWNER: Final = ("spanproof.orm.owner",)
EAGER_PATH: Final = ("spanproof.orm.eager_path",)
LOOKUP: Final = ("spanproof.orm.lookup",)
WIDGET: Final = ("spanproof.orm.widget",)
LOOP_LINE: Final = ("spanproof.loop.line",)
LOOP_CALLER: Final = ("spanproof.loop.caller",)
CALLERS: Final = ("spanproof.code.callers",)
CALLERS_HASH: Final = ("spanproof.code.callers_hash",)
IN_LOOPS: Final = ("spanproof.code.in_loops",)
START_UP: Final = ("spanproof.start_up",)
TEST: Final = ("test.case.name",)
TEST_SUITE: Final = ("test.suite.name",)
CODE_VERSION: Final = ("spanproof.code.version",)
FIRST_REQUEST: Final = ("spanproof.request.first_of",)
QUERY_STRING: Final = ("spanproof.request.query", "url.query")
BODY_HASH: Final = ("spanproof.request.body_hash",)
QUERY_HASH: Final = ("spanproof.request.query_hash",)
N_QUERIES: Final = ("spanproof.request.queries", "queries")  # the second is for the search box
ROW_COUNTS: Final = ("spanproof.request.rows",)
VALUES_HASH: Final = ("spanproof.query.values_hash",)
PLACEHOLDER_HASHES: Final = ("spanproof.query.placeholder_hashes",)
CONNECTION: Final = ("spanproof.db.connection",)
PAGED: Final = ("spanproof.orm.paged",)
CATALOG: Final = ("spanproof.db.catalog",)
CHECKOUTS: Final = ("spanproof.db.checkouts",)
TRANSACTION_MODE: Final = ("spanproof.db.transaction_mode",)
UNFINISHED: Final = ("spanproof.unfinished",)
SAMPLED: Final = ("spanproof.sampled",)
BLOCKED_MS: Final = ("spanproof.blocked_loop.ms",)  # of an event
# Of its extension of Java's agent (probe/java/extension).
FETCH: Final = ("spanproof.orm.fetch",)
ENTITY: Final = ("spanproof.orm.entity",)
SELECTED_AT: Final = ("spanproof.orm.selected_at",)
READ_BY: Final = ("spanproof.orm.read_by",)
IS_TEST_CODE: Final = ("spanproof.code.is_test",)
STARTED: Final = ("spanproof.code.started",)
# What a busy machine took (calls/delays.py).
LOST_MS: Final = ("spanproof.busy.lost_ms",)
UNCLEAR_MS: Final = ("spanproof.busy.unclear_ms",)  # also of that event
LOST_BEFORE_MS: Final = ("spanproof.busy.lost_before_ms",)
UNCLEAR_BEFORE_MS: Final = ("spanproof.busy.unclear_before_ms",)
# The waits for `dev --races` (calls/racing.py).
HELD_MS: Final = ("spanproof.races.held_ms",)
OUTSIDE_MS: Final = ("spanproof.races.outside_ms",)
EARLIER_MS: Final = ("spanproof.races.earlier_ms",)
EARLIER_AGO_MS: Final = ("spanproof.races.earlier_ago_ms",)
# Of its hooks for jobs (probe/queues.py, probe/hooks/rq.py, probe/hooks/apscheduler.py).
POSTPONED: Final = ("spanproof.job.postponed",)
ROUND: Final = ("spanproof.job.round",)
SCHEDULER: Final = ("spanproof.job.scheduler",)
JOB_KEY: Final = ("spanproof.job.key",)
DUE: Final = ("spanproof.job.due",)
INTERVAL_MS: Final = ("spanproof.job.interval_ms",)
DESTINATION: Final = (
    "messaging.destination.name",
    "messaging.destination",
    "messaging.source.name",
)
ROUTING_KEY: Final = (
    "rabbitmq.destination.routing_key",
    "messaging.rabbitmq.destination.routing_key",
    "messaging.rabbitmq.routing_key",
)
MESSAGE_ID: Final = ("messaging.message.id", "messaging.message_id")
PARTITION: Final = (
    "messaging.destination.partition.id",
    "messaging.kafka.destination.partition",
    "messaging.kafka.source.partition",
    "messaging.kafka.partition",
)
OFFSET: Final = ("kafka.offset", "messaging.kafka.offset", "messaging.kafka.message.offset")
CLUSTER: Final = ("kafka.cluster.id", "messaging.kafka.cluster.id")
CONSUMPTION_MODEL: Final = ("rocketmq.consumption_model", "messaging.rocketmq.consumption_model")
MESSAGING_SYSTEM: Final = ("messaging.system.name", "messaging.system")
MESSAGING_STEP: Final = (
    "messaging.operation.type",
    "messaging.operation",
    "messaging.operation.name",
)
CONVERSATION_ID: Final = ("messaging.message.conversation_id", "messaging.conversation_id")
IS_TEMPORARY: Final = ("messaging.destination.temporary",)
MESSAGE_COUNT: Final = ("messaging.batch.message_count",)
CONSUMER_GROUP: Final = (
    "messaging.consumer.group.name",
    "messaging.kafka.consumer.group",
    "messaging.kafka.consumer_group",
    "messaging.destination.subscription.name",
)
# Of opentelemetry-instrumentation-celery: a task that asked for a retry.
RETRY_REASON: Final = ("celery.retry.reason",)
# Only a delayed message has one of these. The second is of Ruby's older instrumentation.
DELAYED: Final = ("celery.eta", "messaging.active_job.scheduled_at", "spanproof.job.delayed")
# Numbers that are above 0 for a delayed message. The last two are of the community's
# instrumentation, jenniferplusplus/opentelemetry-instrumentation-bullmq.
DELAYS: Final = (
    "rocketmq.message.delivery_timestamp",
    "rocketmq.message.delay_time_level",
    "messaging.rocketmq.message.delivery_timestamp",
    "messaging.rocketmq.message.delay_time_level",
    "messaging.bullmq.job.delay",
    "messaging.bullmq.job.opts.delay",
)
MESSAGE_TYPE: Final = ("rocketmq.message.type", "messaging.rocketmq.message.type")  # or "delay"
AI_OPERATION: Final = ("gen_ai.operation.name",)
MODEL: Final = ("gen_ai.request.model", "gen_ai.response.model")
TOOL: Final = ("gen_ai.tool.name",)
# A tool's call. After the current name come those of pydantic-ai 0, OpenInference, Traceloop and
# Vercel's AI SDK. Traceloop gives any span a name, and a tool's span the kind "tool".
TOOL_NAME: Final = (*TOOL, "tool.name", "ai.toolCall.name")
TRACELOOP_KIND: Final = ("traceloop.span.kind",)
TRACELOOP_NAME: Final = ("traceloop.entity.name",)
TOOL_ARGUMENTS: Final = (
    "gen_ai.tool.call.arguments",
    "tool_arguments",
    "input.value",
    "traceloop.entity.input",
    "ai.toolCall.args",
)
TOOL_RESULT: Final = (
    "gen_ai.tool.call.result",
    "tool_response",
    "output.value",
    "traceloop.entity.output",
    "ai.toolCall.result",
)
OPENINFERENCE_KIND: Final = ("openinference.span.kind",)  # "LLM" for a call of a model
INPUT_TOKENS: Final = ("gen_ai.usage.input_tokens", "gen_ai.usage.prompt_tokens")
OUTPUT_TOKENS: Final = ("gen_ai.usage.output_tokens", "gen_ai.usage.completion_tokens")

# Values of THREAD: Java's first thread, and that on which Spring Boot's DevTools start again.
MAIN_THREADS: Final = ("main", "restartedMain")

PROBE_SCOPE: Final = "spanproof.probe"
EXTENSION_SCOPE: Final = "spanproof.java"

# Values of DB_SYSTEM.
CACHES: Final = ("redis", "valkey", "memcached")
MYSQL: Final = ("mysql", "mariadb")
# Those that can show the plan of a query. Stores of keys, such as etcd and Redis, have none.
PLANNERS: Final = (
    *MYSQL, "postgresql", "sqlite", "microsoft.sql_server", "mssql", "oracle.db", "oracle",
    "other_sql", "actian.ingres", "ingres", "aws.redshift", "redshift", "clickhouse", "cockroachdb",
    "couchbase", "derby", "duckdb", "edb", "firebirdsql", "firebird", "gcp.spanner", "spanner",
    "h2database", "h2", "hive", "hsqldb", "ibm.db2", "db2", "ibm.informix", "informix",
    "ibm.netezza", "netezza", "mongodb", "neo4j", "sap.hana", "hanadb", "snowflake", "sybase",
    "teradata", "tidb", "trino", "vertica",
)  # fmt: skip

# Where a URL or a part of one may stand.
ADDRESSES: Final = (
    *URL,
    *PATH,
    "url.query",
    "url.original",
    "db.connection_string",
    "messaging.url",
    *PEER[:2],
)

# gRPC's status codes by number (grpc/grpc, doc/statuscodes.md). RPC_STATUS has either.
GRPC_CODES: Final = (
    "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND",
    "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED",
    "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
)  # fmt: skip

# Prefixes of the attributes of calls to databases, and to language models and brokers.
DATABASES: Final = ("db.",)
OTHER_SYSTEMS: Final = ("gen_ai.", "llm.", "messaging.")
# Prefixes of the attributes of models, agents and tools.
AI_SPANS: Final = ("gen_ai.", "llm.", "ai.", "tool.", "mcp.", "openinference.", "traceloop.")
# Prefixes of an instrumentation scope's name and version, which some exporters put in the resource.
SCOPE_KEYS: Final = ("otel.library.", "otel.scope.")
# Prefixes that mark the spans of spanproof's own locks, channels, machines and protocols.
OWN_SPANS: Final = (
    "spanproof.proc",
    "spanproof.child.",
    "spanproof.consensus.",
    "spanproof.history.",
    "spanproof.pram.",
    "spanproof.replay.",
    "spanproof.standstill.",
    "spanproof.task.program",
    "spanproof.tm.",
    "spanproof.worker",
    "tm.",
    "vector_clock",
)
