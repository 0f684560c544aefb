// node send.js HTTP_URL GRPC_URL TOKEN: one trace by each exporter, its spans named after it.
const { context, trace } = require("@opentelemetry/api");
const { BasicTracerProvider, BatchSpanProcessor } = require("@opentelemetry/sdk-trace-base");

const [http, grpc, token] = process.argv.slice(2);
process.env.OTEL_EXPORTER_OTLP_HEADERS = `authorization=Bearer%20${token}`;

async function send(name, url, compression) {
  const { OTLPTraceExporter } = require(`@opentelemetry/exporter-trace-otlp-${name}`);
  const exporter = new OTLPTraceExporter({ url, compression });
  const provider = new BasicTracerProvider({ spanProcessors: [new BatchSpanProcessor(exporter)] });
  const tracer = provider.getTracer("test");
  const root = tracer.startSpan(name);
  for (let i = 1; i < 10; i++) {
    tracer.startSpan(name, {}, trace.setSpan(context.active(), root)).end();
  }
  root.end();
  await provider.shutdown();
}

(async () => {
  for (const compression of ["none", "gzip"]) {
    await send("grpc", grpc, compression);
    await send("proto", `${http}/v1/traces`, compression);
    await send("http", `${http}/v1/traces`, compression); // JSON
  }
})();
