// Charges an order. The JavaScript SDK rounds each span's start down to the millisecond.
const { writeFileSync } = require("node:fs");
const http = require("node:http");
const { json } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");
const { context, metrics, propagation, trace, SpanKind } = require("@opentelemetry/api");
const { logs, SeverityNumber } = require("@opentelemetry/api-logs");
const { NodeSDK } = require("@opentelemetry/sdk-node");

const sdk = new NodeSDK(); // set up by OTEL_… variables
sdk.start();
const tracer = trace.getTracer("shop");
const charged = metrics.getMeter("shop").createCounter("shop.charged", { unit: "EUR" });

async function charge({ order, total }) {
  const span = tracer.startSpan("ask bank");
  await sleep(5);
  span.end();
  charged.add(total);
  const body = `order ${order} paid`;
  logs.getLogger("shop").emit({ severityNumber: SeverityNumber.INFO, body });
}

http
  .createServer((request, response) => {
    response.setHeader("Content-Type", "text/plain");
    if (request.url !== "/charge") return response.end("yes");
    const caller = propagation.extract(context.active(), request.headers);
    const attributes = { "http.request.method": "POST", "http.route": "/charge" };
    const options = { kind: SpanKind.SERVER, attributes };
    tracer.startActiveSpan("POST /charge", options, caller, async (span) => {
      await charge(await json(request));
      span.end();
      response.end("paid");
    });
  })
  .listen(0, "127.0.0.1", function notePort() {
    const { SHOP_FOLDER, SHOP_HOST } = process.env; // launch.py waits for this file
    writeFileSync(`${SHOP_FOLDER}/${SHOP_HOST}.port`, `${this.address().port}\n`);
  });

process.stdin.resume().on("end", () => sdk.shutdown().finally(() => process.exit()));
