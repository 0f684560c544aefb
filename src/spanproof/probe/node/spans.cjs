// The span processor: it times spans, adds their line, and writes each at its start and its end,
// since a kill may follow.

const { performance } = require("node:perf_hooks");
const { findPlace } = require("./entries.cjs");
const { encode } = require("./otlp.cjs");
const { guarded, write } = require("./spool.cjs");

const [INTERNAL, SERVER, CLIENT, PRODUCER] = [0, 1, 2, 3]; // SpanKind
const ERROR = 2; // SpanStatusCode
const CHECKOUT_NS_MIN = 1_000_000n;
const CLOCK_STEP_NS_MIN = 100_000_000n;
const CONNECTS = new Set(["pg-pool.connect", "pg.connect", "redis-connect", "connect"]);

// The SDK rounds starts down to the millisecond (Date.now in sdk-trace/build/src/Span.js), which
// makes consecutive queries overlap. These are taken now, before a test can fake them.
const readTicks = process.hrtime.bigint;
const readDate = Date.now;
let epoch = BigInt(Math.round((performance.timeOrigin + performance.now()) * 1e6)) - readTicks();

const records = new WeakMap();

/** What to add to the ticks for the time of day. Ticks stand still while a laptop sleeps. */
function findEpoch() {
  const step = BigInt(readDate()) * 1_000_000n - readTicks() - epoch;
  if (step > CLOCK_STEP_NS_MIN || -step > CLOCK_STEP_NS_MIN) epoch += step;
  return epoch;
}

/** A request is the spans under one root in this process. See serve/dev/requests.py for states. */
function report(record, state) {
  const [request, span] = [record.request.root, record.span].map((one) => one.spanContext().spanId);
  write({ request, span, state, ...encode(record) });
}

/** Writes a running request again if it has got a route, or another one. */
function noteRoute(request, route) {
  if (!route || route === request.route || request.root.kind !== SERVER) return;
  request.route = route;
  const record = records.get(request.root);
  if (record.end === undefined) report({ ...record, route }, "running");
}

function start(span, parentSpan, route) {
  const parent = records.get(parentSpan);
  const request = parent?.request ?? { root: span, epoch: findEpoch(), open: new Set() };
  if (parent) parent.hasChildren = true;
  if (parent) noteRoute(request, route);
  const record = { span, request, kind: span.kind };
  if (span.kind === CLIENT || span.kind === PRODUCER) {
    // A driver's span inside that of knex or Mongoose is the same call.
    const isNested = parent?.kind === CLIENT && parent.end === undefined;
    record.place = findPlace() ?? (isNested ? parent.place : undefined);
  }
  record.start = request.epoch + readTicks();
  request.open.add(span);
  records.set(span, record);
  // A call outside requests is never unfinished, and a brief checkout is never written.
  const isInRequest = request.open.has(request.root) && request.root.kind !== CLIENT;
  if (isInRequest && !CONNECTS.has(span.name)) report(record, "running");
  if (span.kind === CLIENT) record.start = request.epoch + readTicks(); // without that writing
}

function end(span) {
  const record = records.get(span);
  if (!record || record.end !== undefined || record.isAbandoned?.()) return;
  const { request } = record;
  record.end = request.epoch + readTicks();
  request.open.delete(span);
  // Getting a connection is no second call of a query, but a wait for one explains time.
  const hasConnected = CONNECTS.has(span.name) && span.status.code !== ERROR;
  if (hasConnected) record.kind = INTERNAL;
  const isBrief = record.end - record.start < CHECKOUT_NS_MIN;
  if (!(span.name === "pg-pool.connect" && hasConnected && isBrief && !record.hasChildren)) {
    report(record, "ended");
  }
}

/** Ends a server span, after the spans of its handlers, which would wait for the socket. */
function endRequest(root) {
  const open = [...(records.get(root)?.request.open ?? [])];
  for (const span of open.reverse()) if (span.kind === INTERNAL) span.end();
  if (records.has(root)) records.get(root).isAbandoned = undefined;
  if (root.isRecording()) root.end();
  else end(root);
}

/** The instrumentation ends a request when its client gives up. Its handler goes on, and so do we. */
function followResponse(root, response) {
  const { socket } = response.req;
  const isAbandoned = () => !response.headersSent && (socket?.readableEnded || socket?.errored);
  if (records.has(root)) records.get(root).isAbandoned = isAbandoned;
}

function createProcessor(api, core) {
  const onStart = (span, context) =>
    start(span, api.trace.getSpan(context), core.getRPCMetadata(context)?.route);
  return {
    onStart: guarded("recording spans", onStart),
    onEnd: guarded("writing spans", end),
    forceFlush: async () => {},
    shutdown: async () => {},
  };
}

module.exports = { createProcessor, endRequest, followResponse };
