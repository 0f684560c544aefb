// Starts our copy of the SDK, and each official instrumentation when its library is first loaded.

const { syncBuiltinESMExports } = require("node:module");
const { patchFetch } = require("./entries.cjs");
const packages = require("./packages.cjs");
const { describe, guarded } = require("./spool.cjs");

const [NOT_RECORD, RECORD_AND_SAMPLED] = [0, 2]; // SamplingDecision
const CONVENTIONS = "OTEL_SEMCONV_STABILITY_OPT_IN";

// By default these record keys and some values (redis-common/build/src/index.js).
const REDIS = { dbStatementSerializer: (command, values) => command + " ?".repeat(values.length) };
const OPTIONS = {
  graphql: { ignoreTrivialResolveSpans: true },
  http: { responseHook: guarded("ending requests", endWithResponse) },
  ioredis: REDIS,
  // By default it formats the values into the text (getQueryText in its utils.js).
  mysql2: { maskStatement: true, maskStatementHook: (statement) => statement },
  // Not ignoreConnectSpans: a query that waits for the pool would then join another request.
  pg: { responseHook: countRows },
  redis: REDIS,
};

const enabled = new Set();
const patched = new Set();
let sdk;
let obstacle;
let ownEmit;

function countRows(span, { data }) {
  if (data.command === "SELECT") span.setAttribute("db.response.returned_rows", data.rowCount);
}

/**
 * Ends and writes a server span before the last bytes go out. The instrumentation waits for the
 * event "close" (its http.js), and by then the client may have ended its span, or the server.
 */
function endWithResponse(span, response) {
  if (typeof response.writeHead !== "function") return; // the response to an outgoing call
  const metadata = sdk.core.getRPCMetadata(sdk.api.context.active());
  const finish = guarded("ending requests", () => {
    const { statusCode, req: request } = response;
    span.setAttribute("http.response.status_code", statusCode);
    if (statusCode >= 500) span.setStatus({ code: sdk.api.SpanStatusCode.ERROR });
    if (metadata?.route) {
      span.setAttribute("http.route", metadata.route);
      span.updateName(`${request.method} ${metadata.route}`);
    }
    sdk.spans.endRequest(span);
  });
  sdk.spans.followResponse(span, response);
  const ownEnd = Object.hasOwn(response, "end") ? response.end : undefined;
  response.end = function end(...values) {
    const [body] = values;
    const isValid = !body || ArrayBuffer.isView(body) || /string|function/.test(typeof body);
    if (isValid) finish(); // else `end` throws, and an error page follows
    return (ownEnd ?? Object.getPrototypeOf(this).end).apply(this, values);
  };
}

/** Fastify has no instrumentation among the packages; since version 5 it publishes its routes. */
function followFastify() {
  const noteRoute = guarded("tracing Fastify", ({ route }) => {
    const metadata = sdk.core.getRPCMetadata(sdk.api.context.active());
    if (metadata) metadata.route = route.url;
  });
  require("node:diagnostics_channel").subscribe("tracing:fastify.request.handler:start", noteRoute);
}

function createSdk() {
  const api = packages.load("api");
  const core = packages.load("sdk-node", "core");
  const { BasicTracerProvider } = packages.load("sdk-node", "sdk-trace-base");
  const contexts = packages.load("sdk-node", "sdk-trace-node", "context-async-hooks");
  const spans = require("./spans.cjs");
  // Once the application has its own SDK, ours records nothing and adds no header. Disabling our
  // instrumentations instead would remove whichever wrapper is outermost, which may be theirs.
  const sampler = {
    shouldSample: () => ({ decision: packages.hasOwnSdk() ? NOT_RECORD : RECORD_AND_SAMPLED }),
  };
  const headers = new core.W3CTraceContextPropagator();
  api.propagation.setGlobalPropagator({
    inject: (...values) => packages.hasOwnSdk() || headers.inject(...values),
    extract: (...values) => headers.extract(...values),
    fields: () => headers.fields(),
  });
  api.context.setGlobalContextManager(new contexts.AsyncLocalStorageContextManager().enable());
  const spanProcessors = [spans.createProcessor(api, core)];
  api.trace.setGlobalTracerProvider(new BasicTracerProvider({ sampler, spanProcessors }));
  return { api, core, spans };
}

/** Whether this thread is traced by us; the first call tries. If not, `findObstacle` says why. */
function start() {
  if (sdk || obstacle) return Boolean(sdk);
  if (!packages.areInstalled()) {
    obstacle = `${packages.BUNDLE} is not installed`;
    return false;
  }
  try {
    sdk = createSdk();
  } catch (error) {
    obstacle = `OpenTelemetry does not load in Node ${process.version}: ${describe(error)}`;
    return false;
  }
  if (packages.hasOwnSdk()) return true;
  enable("http");
  enable("undici");
  // `import` of a built-in module passes no hook, so these are patched now.
  ownEmit = require("node:http").Server.prototype.emit;
  require("node:https");
  syncBuiltinESMExports();
  patchFetch();
  followFastify();
  return true;
}

/** An instrumentation with the stable conventions, which older releases use only on request. */
function construct(name) {
  const exports = packages.load(`instrumentation-${name}`);
  const key = Object.keys(exports).find((key) => key.endsWith("Instrumentation"));
  const chosen = process.env[CONVENTIONS];
  process.env[CONVENTIONS] = "http,database";
  try {
    return new exports[key]({ ...OPTIONS[name] });
  } finally {
    if (chosen === undefined) delete process.env[CONVENTIONS];
    else process.env[CONVENTIONS] = chosen;
  }
}

/** Lets @opentelemetry/instrumentation-NAME patch what is required from now on. */
function enable(name) {
  if (enabled.has(name) || packages.hasOwnSdk() || !start()) return;
  enabled.add(name);
  guarded(`tracing ${name}`, () => {
    // `patch` is called only for a supported version, and its errors would reach the application's
    // `require` (_onRequire in instrumentation/build/src/platform/node/instrumentation.js).
    // getModuleDefinitions returns copies. That of redis delegates to two others in its fields.
    const instrumentation = construct(name);
    const owners = [instrumentation, ...Object.values(instrumentation)];
    for (const definition of owners.flatMap((owner) => owner?._modules ?? [])) {
      for (const part of [definition, ...definition.files].filter((part) => part.patch)) {
        const patch = guarded(`tracing ${name}`, part.patch.bind(part));
        part.patch = (exports, version) => {
          patched.add(name);
          return patch(exports, version) ?? exports;
        };
      }
    }
  })();
}

/** Whether the application's own instrumentations have removed ours, as their `_wrap` does. */
function isReplaced() {
  const emit = ownEmit && require("node:http").Server.prototype.emit;
  return Boolean(emit?.__wrapped) && emit !== ownEmit && emit.__original !== ownEmit;
}

module.exports = {
  isReplaced,
  enable,
  findObstacle: () => obstacle,
  hasPatched: (name) => patched.has(name),
  start,
};
