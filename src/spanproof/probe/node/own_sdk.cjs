// An application whose own OpenTelemetry SDK exports OTLP is only pointed at `dev`. The probe then
// records nothing, so that no call has two spans. Any other SDK, such as Sentry's, runs beside it.

const API_KEY = "opentelemetry.js.api.1";
const API = Symbol.for(API_KEY);
const EXPORTER = /^(@opentelemetry\/exporter-trace-otlp-|@vercel\/otel$)/;

const packages = new Set();
let hasExporter = false;

function notePackage(name) {
  packages.add(name);
  hasExporter ||= EXPORTER.test(name);
}

/** Whether the application has registered a tracer provider. */
function hasProvider() {
  return Boolean(globalThis[API]?.trace);
}

function isExporting() {
  return hasExporter && hasProvider();
}

/** Whether the application has loaded @opentelemetry/instrumentation-NAME, or Prisma's. */
function instruments(name) {
  if (name === "prisma") return packages.has("@prisma/instrumentation");
  return packages.has(`@opentelemetry/instrumentation-${name}`);
}

module.exports = { API_KEY, hasProvider, instruments, isExporting, notePackage };
