// Our copy of OpenTelemetry's SDK. It shares the probe's context, and each of its spans gets one of
// the probe's, with its line. The times are the probe's too: the SDK rounds starts down to the
// millisecond (Date.now in sdk-trace/build/src/Span.js), which makes consecutive queries overlap.

const { EventEmitter } = require("node:events");
const { createCall } = require("../calls.cjs");
const { findEntry } = require("../entries.cjs");
const ownSdk = require("../own_sdk.cjs");
const { CLIENT, INTERNAL, PRODUCER, Request, Span, findParent } = require("../spans.cjs");
const { guarded } = require("../spool.cjs");
const { readStatement } = require("../statements.cjs");
const { getContext, runIn, wrap } = require("../wrapping.cjs");
const packages = require("./packages.cjs");

const [NOT_RECORD, RECORD_AND_SAMPLED] = [0, 2]; // SamplingDecision
const ERROR = 2; // SpanStatusCode
const SQL_SYSTEMS = /sql|maria|oracle|cassandra|cockroach|redshift/;
const COLLECTION = "db.collection.name";
const CONNECTS = new Set(["redis-connect", "connect"]);

const copies = new WeakMap(); // by the SDK's span

function copyAttributes({ attributes }, span) {
  const system = attributes["db.system.name"] ?? attributes["db.system"] ?? "";
  for (const [key, value] of Object.entries(attributes)) {
    const isSql = (key === "db.query.text" || key === "db.statement") && SQL_SYSTEMS.test(system);
    span.attributes[key] = isSql ? readStatement(value, system).text : value;
  }
}

function createCopy(original, parent) {
  const kind = original.kind + 1; // the API counts from INTERNAL, OTLP from UNSPECIFIED
  if (kind === INTERNAL) return parent && new Span(original.name, kind, {}, parent);
  if (kind === CLIENT || kind === PRODUCER) {
    const entry = findEntry();
    // A driver's span inside that of Mongoose is the same call.
    const own = entry.nRunning === 0 && parent?.entry ? parent.entry : entry;
    const span = runIn({ span: parent }, createCall, undefined, [original.name, {}, own, kind]);
    if (span) span.entry = own;
    // Outside requests, a message still needs the span that its consumer names as its parent.
    if (span || kind === CLIENT) return span;
  }
  const { root } = new Request(new Span(original.name, kind, {}));
  root.traceId = original.spanContext().traceId;
  root.parentId = original.parentSpanContext?.spanId;
  return root;
}

/** The span of Mongoose is not made the parent of its driver's, so the call would count twice. */
function findMongooseCall({ instrumentationScope, attributes }, parent) {
  if (!instrumentationScope.name.endsWith("-mongodb")) return undefined;
  const calls = [...(parent?.work.running ?? [])].filter(
    (span) =>
      span.scope.endsWith("-mongoose") && span.attributes[COLLECTION] === attributes[COLLECTION],
  );
  const call = calls.find((span) => !span.hasDriver) ?? calls[0];
  if (call) call.hasDriver = true;
  return call;
}

/** pg-boss makes spans for any SDK, but its jobs and queries have those of the probe's hooks. */
function isOfHookedQueue({ instrumentationScope }) {
  return instrumentationScope.name === "pg-boss";
}

function start(original, outer) {
  const parent = findParent({ span: copies.get(outer) });
  if (isOfHookedQueue(original)) {
    copies.set(original, parent);
    return;
  }
  const span = createCopy(original, findMongooseCall(original, parent) ?? parent);
  if (!span) {
    original.spanContext().traceFlags = 0;
    return;
  }
  Object.assign(original.spanContext(), { traceId: span.traceId, spanId: span.id }); // for headers
  span.scope = original.instrumentationScope.name;
  copyAttributes(original, span);
  copies.set(original, span.begin());
  if (span.kind === INTERNAL) span.endEarly = () => end(original); // it may wait for the socket
}

function end(original) {
  const span = copies.get(original);
  if (!span || span.end || isOfHookedQueue(original)) return;
  const time = span.work.readClock();
  copyAttributes(original, span);
  span.name = original.name;
  span.events.push(...original.events.map(({ name, attributes }) => ({ name, time, attributes })));
  span.links = original.links.map(({ context: { traceId, spanId } }) => ({ traceId, spanId }));
  if (original.status.code === ERROR) {
    span.error = original.status.message ?? "";
  } else if (CONNECTS.has(span.name)) {
    Object.assign(span, { kind: INTERNAL, attributes: {} }); // it is no call, but explains time
  }
  span.finish(undefined, time);
}

/** The SDK's context for one of the probe's spans. Frameworks put their route into its metadata. */
function describeSpan(api, core, span) {
  const ids = api.trace.wrapSpanContext({ traceId: span.traceId, spanId: span.id, traceFlags: 1 });
  copies.set(ids, span);
  return core.setRPCMetadata(api.trace.setSpan(api.ROOT_CONTEXT, ids), {
    type: core.RPCType.HTTP,
    span: ids,
    set route(route) {
      span.work.noteRoute?.(route);
    },
  });
}

function createContextManager(api, core) {
  const enter = (official) => ({
    ...getContext(),
    official,
    span: copies.get(api.trace.getSpan(official)),
  });
  return {
    active() {
      const { span, official } = getContext();
      return official ?? (span ? describeSpan(api, core, span) : api.ROOT_CONTEXT);
    },
    with: (official, action, self, ...values) => runIn(enter(official), action, self, values),
    bind(official, target) {
      if (target instanceof EventEmitter)
        wrap(target, "emit", () => ({ context: enter(official) }));
      if (typeof target !== "function") return target;
      const holder = { target };
      wrap(holder, "target", () => ({ context: enter(official) }));
      return holder.target;
    },
  };
}

function startSdk() {
  const api = packages.load("api");
  const core = packages.load("sdk-node", "core");
  const { BasicTracerProvider } = packages.load("sdk-node", "sdk-trace-base");
  // Once the application's own SDK exports, ours records nothing and adds no header. Disabling our
  // instrumentations instead would remove whichever wrapper is outermost, which may be theirs.
  const sampler = {
    shouldSample: () => ({ decision: ownSdk.isExporting() ? NOT_RECORD : RECORD_AND_SAMPLED }),
  };
  const headers = new core.W3CTraceContextPropagator();
  api.propagation.setGlobalPropagator({
    inject: (...values) => ownSdk.hasProvider() || headers.inject(...values),
    extract: (...values) => headers.extract(...values),
    fields: () => headers.fields(),
  });
  api.context.setGlobalContextManager(createContextManager(api, core));
  const processor = {
    onStart: guarded("recording spans", (span, context) => start(span, api.trace.getSpan(context))),
    onEnd: guarded("writing spans", end),
    forceFlush: async () => {},
    shutdown: async () => {},
  };
  api.trace.setGlobalTracerProvider(
    new BasicTracerProvider({ sampler, spanProcessors: [processor] }),
  );
}

module.exports = { startSdk };
