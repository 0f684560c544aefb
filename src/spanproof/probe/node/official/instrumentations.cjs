// Starts an official instrumentation when a library is loaded that our own hooks do not cover.
//
// The official `register` does not serve: it loses spans at process.exit, survives SIGTERM and asks
// cloud metadata servers. No hook for ES modules is needed: these libraries are CommonJS, and Node
// runs an imported CommonJS file through Module.prototype.load too.

const { INSTRUMENTATIONS, findPackage } = require("../libraries.cjs");
const ownSdk = require("../own_sdk.cjs");
const { describe, guarded } = require("../spool.cjs");
const packages = require("./packages.cjs");
const { startSdk } = require("./sdk.cjs");

const CONVENTIONS = "OTEL_SEMCONV_STABILITY_OPT_IN";

// By default these record keys and some values (redis-common/build/src/index.js).
const REDIS = { dbStatementSerializer: (command, values) => command + " ?".repeat(values.length) };
const OPTIONS = { graphql: { ignoreTrivialResolveSpans: true }, ioredis: REDIS, redis: REDIS };

const needed = new Set(); // by any library that has been compiled, also under Jest
const enabled = new Set();
const patched = new Set();
let obstacle; // "" if our copy of the SDK has started

function findObstacle() {
  if (!packages.areInstalled())
    return "it needs OpenTelemetry's packages, which --install provides";
  try {
    startSdk();
    return "";
  } catch (error) {
    return `OpenTelemetry does not load in Node ${process.version}: ${describe(error)}`;
  }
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
  // Ours would remove the wrappers of the application's own copy, as `_wrap` does.
  if (enabled.has(name) || ownSdk.hasProvider()) return;
  obstacle ??= findObstacle();
  if (obstacle) return;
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

/** The plan for a file that Node's own `require` is about to load. */
function watchFile(loaded, file) {
  const name = INSTRUMENTATIONS.get(findPackage(file));
  if (!name || packages.isLoading()) return undefined;
  enable(name);
  // The instrumentations hook only `require`, so an imported file has to pass through it once.
  // During a `require` of the same file this does nothing (`patching` in require-in-the-middle).
  const returned = () => {
    const exports = require.cache[file] === loaded ? require(file) : loaded.exports;
    if (exports !== loaded.exports) loaded.exports = exports;
  };
  return enabled.has(name) && { returned };
}

function notePackage(name) {
  needed.add(INSTRUMENTATIONS.get(name));
}

/** Why none of these instrumentations records the calls of its library; "" if one does. */
function explainUntraced(names) {
  const wanted = names.filter((name) => needed.has(name));
  if (wanted.length === 0) return "its driver has no hook, or is in a bundle";
  if (ownSdk.isExporting()) {
    return wanted.some(ownSdk.instruments)
      ? ""
      : "the application's own OpenTelemetry SDK does not instrument it";
  }
  if (wanted.some((name) => patched.has(name) && !ownSdk.instruments(name))) return "";
  if (ownSdk.hasProvider() || wanted.some(ownSdk.instruments)) {
    return "the application has its own OpenTelemetry SDK, but does not export OTLP";
  }
  if (wanted.some((name) => enabled.has(name)))
    return "the instrumentation does not support its version";
  return obstacle || "it was not loaded by Node's `require`";
}

module.exports = {
  explainUntraced,
  hasPatched: (name) => patched.has(name),
  notePackage,
  watchFile,
};
