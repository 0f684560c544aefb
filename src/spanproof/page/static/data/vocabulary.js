// The names that a search knows. A test holds them equal to those in serve/query.

/** @type {Record<string, string[]>} */
export const FIELDS = {
  traces: ["service", "name", "kind", "status", "duration", "trace", "span"],
  logs: ["service", "level", "text", "trace", "span"],
  metrics: ["service"],
};
export const OTHER_FIELDS = new Map([
  ["service.name", "service"],
  ["span.name", "name"],
  ["span.kind", "kind"],
  ["severity", "level"],
  ["trace_id", "trace"],
  ["traceid", "trace"],
  ["span_id", "span"],
  ["spanid", "span"],
  ["body", "text"],
]);
/** In the order of `SpanKind`, from 1. */
export const KINDS = ["internal", "server", "client", "producer", "consumer"];
/** Each with its other names. */
export const LEVELS = [
  ["trace", "finest"],
  ["debug", "fine", "finer", "config"],
  ["info", "information", "informational", "notice"],
  ["warn", "warning"],
  ["error", "err", "severe"],
  ["fatal", "critical", "crit", "alert", "emergency", "emerg", "panic"],
];
export const PATH = ["url.path", "http.target", "http.path"];
export const HTTP_STATUS = ["http.response.status_code", "http.status_code"];
export const RPC_STATUS = ["rpc.status_code", "rpc.response.status_code", "rpc.grpc.status_code"];
/** The current and the older keys of an attribute. */
export const SPELLINGS = [
  PATH,
  HTTP_STATUS,
  RPC_STATUS,
  ["spanproof.request.queries", "queries"],
  ["http.request.method", "http.method"],
  ["url.full", "http.url"],
  ["server.service.name", "service.peer.name", "peer.service"],
  ["server.address", "net.peer.name"],
  ["server.port", "net.peer.port"],
  ["client.address", "http.client_ip"],
  ["db.system.name", "db.system"],
  ["db.query.text", "db.statement", "sql.query", "cassandra.query"],
  ["db.namespace", "db.name"],
  ["db.operation.name", "db.operation"],
  [
    "db.collection.name",
    "db.sql.table",
    "db.mongodb.collection",
    "db.cassandra.table",
    "db.cosmosdb.container",
    "aws.dynamodb.table_names",
  ],
  ["code.file.path", "code.filepath"],
  ["code.function.name", "code.function"],
  ["code.line.number", "code.lineno"],
  ["messaging.destination.name", "messaging.destination", "messaging.source.name"],
  ["messaging.message.id", "messaging.message_id"],
  [
    "messaging.destination.partition.id",
    "messaging.kafka.destination.partition",
    "messaging.kafka.source.partition",
    "messaging.kafka.partition",
  ],
  ["kafka.offset", "messaging.kafka.offset", "messaging.kafka.message.offset"],
  ["messaging.operation.type", "messaging.operation"],
  ["messaging.system.name", "messaging.system"],
  [
    "rabbitmq.destination.routing_key",
    "messaging.rabbitmq.destination.routing_key",
    "messaging.rabbitmq.routing_key",
  ],
  ["kafka.cluster.id", "messaging.kafka.cluster.id"],
  ["rocketmq.consumption_model", "messaging.rocketmq.consumption_model"],
  [
    "messaging.consumer.group.name",
    "messaging.kafka.consumer.group",
    "messaging.kafka.consumer_group",
    "messaging.destination.subscription.name",
  ],
  ["gen_ai.usage.input_tokens", "gen_ai.usage.prompt_tokens"],
  ["gen_ai.usage.output_tokens", "gen_ai.usage.completion_tokens"],
];
/** By their number. */
export const GRPC_CODES = [
  "OK",
  "CANCELLED",
  "UNKNOWN",
  "INVALID_ARGUMENT",
  "DEADLINE_EXCEEDED",
  "NOT_FOUND",
  "ALREADY_EXISTS",
  "PERMISSION_DENIED",
  "RESOURCE_EXHAUSTED",
  "FAILED_PRECONDITION",
  "ABORTED",
  "OUT_OF_RANGE",
  "UNIMPLEMENTED",
  "INTERNAL",
  "UNAVAILABLE",
  "DATA_LOSS",
  "UNAUTHENTICATED",
];
/** Of a resource. A word in a command line or in a runtime's name would match all its spans. */
export const RUNTIME_KEYS = ["process.*", "telemetry.*", "os.*", "container.command*"];
