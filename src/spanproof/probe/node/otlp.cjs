// Turns the SDK's spans into OTLP/JSON, without the values in their queries.

const os = require("node:os");
const path = require("node:path");

const SQL_SYSTEMS = /sql|maria|oracle|cassandra|cockroach|redshift/;
const NAMES = /"[^"]*"|`[^`]*`|--.*|\/\*[\s\S]*?\*\/|[\p{L}_$@:][\p{L}\d_$]*/u;
const NUMBER = /0x[\da-f]+|\d+(?:\.\d+)?(?:e[-+]?\d+)?/;
// A string may lack its end: the instrumentation of knex cuts long statements.
const STRING = /'(?:[^']|'')*'?/;
const ESCAPED_STRING = /'(?:[^'\\]|''|\\[\s\S])*'?/;
const scan = (string) =>
  new RegExp(
    `e${ESCAPED_STRING.source}|(${NAMES.source})|${string.source}|${NUMBER.source}`,
    "giu",
  );
const [STANDARD_SQL, MYSQL] = [scan(STRING), scan(ESCAPED_STRING)];

/** A statement with `?` for each literal. Sequelize, for one, writes its values into the text. */
function maskLiterals(statement, system) {
  const tokens = /mysql|maria/.test(system) ? MYSQL : STANDARD_SQL;
  return statement.replace(tokens, (_, kept) => kept ?? "?");
}

function findServiceName() {
  const { OTEL_SERVICE_NAME, OTEL_RESOURCE_ATTRIBUTES = "" } = process.env;
  const listed = /(?:^|,)\s*service\.name\s*=([^,]*)/.exec(OTEL_RESOURCE_ATTRIBUTES)?.[1].trim();
  const decoded = listed && require("node:querystring").unescape(listed);
  return OTEL_SERVICE_NAME || decoded || path.basename(process.cwd()) || "node";
}

function encodeValue(value) {
  if (Array.isArray(value)) return { arrayValue: { values: value.map(encodeValue) } };
  if (typeof value === "boolean") return { boolValue: value };
  if (Number.isSafeInteger(value)) return { intValue: String(value) };
  if (Number.isFinite(value)) return { doubleValue: value };
  // Half a surrogate pair, as in a text that was cut, is not valid in a JSON reader's UTF-8.
  return { stringValue: String(value).replace(/\p{Surrogate}/gu, "\ufffd") };
}

function encodeAttributes(attributes = {}) {
  return Object.entries(attributes)
    .filter(([, value]) => value !== undefined && value !== null)
    .map(([key, value]) => ({ key, value: encodeValue(value) }));
}

const resource = {
  attributes: encodeAttributes({
    "service.name": findServiceName(),
    "host.name": os.hostname(),
    "process.pid": process.pid,
    "telemetry.sdk.language": "nodejs",
  }),
};

function encodeSpan({ span, kind, start, end = 0n, place, route }) {
  const attributes = { ...span.attributes };
  if (route) attributes["http.route"] = route;
  const system = attributes["db.system.name"] ?? attributes["db.system"] ?? "";
  for (const key of Object.keys(attributes)) {
    if (kind !== span.kind && key.startsWith("db."))
      delete attributes[key]; // it is no call
    else if ((key === "db.query.text" || key === "db.statement") && SQL_SYSTEMS.test(system)) {
      attributes[key] = maskLiterals(attributes[key], system);
    }
  }
  if (place) {
    attributes["code.file.path"] = place.file;
    attributes["code.line.number"] = place.line;
    attributes["code.function.name"] = place.name || "<anonymous>";
  }
  const { traceId, spanId } = span.spanContext();
  return {
    traceId,
    spanId,
    parentSpanId: span.parentSpanContext?.spanId,
    name: route ? `${attributes["http.request.method"]} ${route}` : span.name,
    kind: kind + 1, // the API counts from INTERNAL, OTLP from UNSPECIFIED
    startTimeUnixNano: String(start),
    endTimeUnixNano: String(end),
    attributes: encodeAttributes(attributes),
    events: span.events.map(({ name, time: [seconds, nanoseconds], attributes }) => {
      const time = BigInt(seconds) * 1_000_000_000n + BigInt(Math.round(nanoseconds));
      const inside = time < start ? start : end && time > end ? end : time; // it is by the SDK's clock
      return { name, timeUnixNano: String(inside), attributes: encodeAttributes(attributes) };
    }),
    links: span.links.map(({ context: { traceId, spanId } }) => ({ traceId, spanId })),
    status: span.status,
  };
}

/** An export request for a record of spans.cjs. */
function encode(record) {
  const { name, version } = record.span.instrumentationScope;
  const scopeSpans = [{ scope: { name, version }, spans: [encodeSpan(record)] }];
  return { resourceSpans: [{ resource, scopeSpans }] };
}

module.exports = { encode, maskLiterals };
