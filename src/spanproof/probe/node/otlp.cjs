// Writes spans as OTLP/JSON. Source: opentelemetry-proto, "JSON Protobuf Encoding".

const os = require("node:os");
const path = require("node:path");
const querystring = require("node:querystring");
const { maskAttribute, maskRandom } = require("./masks.cjs");

const { stringify } = JSON;
const encoded = new Map(); // the last attribute of each key: the calls of a loop share most

function findServiceName() {
  const { OTEL_SERVICE_NAME, OTEL_RESOURCE_ATTRIBUTES = "" } = process.env;
  const listed = /(?:^|,)\s*service\.name\s*=([^,]*)/.exec(OTEL_RESOURCE_ATTRIBUTES)?.[1].trim();
  const decoded = listed && querystring.unescape(listed);
  return OTEL_SERVICE_NAME || decoded || path.basename(process.cwd()) || "node";
}

/** Half a surrogate pair, as in a text that was cut, is not valid in a JSON reader's UTF-8. */
function quote(text) {
  const quoted = stringify(text);
  return quoted.includes("\\ud") ? stringify(text.replace(/\p{Surrogate}/gu, "\ufffd")) : quoted;
}

function encodeValue(key, value) {
  if (Array.isArray(value)) {
    return `{"arrayValue":{"values":[${value.map((one) => encodeValue(key, one))}]}}`;
  }
  if (typeof value === "boolean") return `{"boolValue":${value}}`;
  if (Number.isSafeInteger(value)) return `{"intValue":"${value}"}`;
  if (Number.isFinite(value)) return `{"doubleValue":${value}}`;
  return `{"stringValue":${quote(maskAttribute(key, String(value)))}}`;
}

function encodeAttributes(attributes = {}) {
  let text = "";
  for (const key of Object.keys(attributes)) {
    const value = attributes[key];
    if (value === undefined || value === null) continue;
    let last = encoded.get(key);
    if (last?.value !== value) {
      last = { value, text: `{"key":${stringify(key)},"value":${encodeValue(key, value)}}` };
      encoded.set(key, last);
    }
    text += text ? `,${last.text}` : last.text;
  }
  return `"attributes":[${text}]`;
}

const RESOURCE = encodeAttributes({
  "service.name": findServiceName(),
  "host.name": os.hostname(),
  "process.pid": process.pid,
  "telemetry.sdk.language": "nodejs",
});

function encodeEvent({ name, time, attributes }) {
  return `{"name":${quote(maskRandom(name))},"timeUnixNano":"${time}",${encodeAttributes(attributes)}}`;
}

/** The member `resourceSpans` of an export request with this span of spans.cjs. */
function encode(span) {
  const parent = span.parentId ? `"parentSpanId":"${span.parentId}",` : "";
  const message = span.error ? `,"message":${quote(maskRandom(span.error))}` : "";
  return (
    `"resourceSpans":[{"resource":{${RESOURCE}},"scopeSpans":[{"scope":{"name":"${span.scope}"},` +
    `"spans":[{"traceId":"${span.traceId}","spanId":"${span.id}",${parent}` +
    `"name":${quote(maskRandom(span.name, false))},"kind":${span.kind},` +
    `"startTimeUnixNano":"${span.start}","endTimeUnixNano":"${span.end}",${encodeAttributes(span.attributes)},` +
    (span.events.length > 0 ? `"events":[${span.events.map(encodeEvent)}],` : "") +
    (span.links ? `"links":${stringify(span.links)},` : "") +
    `"status":{"code":${span.error === undefined ? 0 : 2}${message}}}]}]}]`
  );
}

module.exports = { encode };
