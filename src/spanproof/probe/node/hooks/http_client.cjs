// Calls by `fetch` and undici, through their diagnostics channels, and by `http` and `https`.
// The channels of `http` publish a request only when its headers may already be fixed.

const { subscribe } = require("node:diagnostics_channel");
const { Agent, ClientRequest, IncomingMessage } = require("node:http"); // before nock replaces one
const { createCall } = require("../calls.cjs");
const { enter, findEntry, leave } = require("../entries.cjs");
const { maskText } = require("../masks.cjs");
const ownSdk = require("../own_sdk.cjs");
const { guarded } = require("../spool.cjs");
const { peek, wrap } = require("../wrapping.cjs");

const THIS_MACHINE = /^(127(\.\d+){3}|0\.0\.0\.0|::1|(.*\.)?localhost)$/;
const URL_PARTS = /^(\w+:\/\/)(?:[^/?#]*@)?(\[[^\]]*\]|[^/?#:]*)(:\d+)?([^#]*)/;

const calls = new WeakMap(); // by request and by response: `{ span, context }`

/** A user and a password are left out, and so are the credentials of a query. */
function start(request, url, above) {
  const [, scheme = "", host = "", port = "", rest = ""] = URL_PARTS.exec(maskText(url)) ?? [];
  const attributes = {
    "http.request.method": request.method,
    "url.full": scheme + host + port + rest,
    "server.address": host.replace(/[[\]]/g, ""),
    "server.port": Number(port.slice(1)) || (scheme === "https://" ? 443 : 80),
  };
  const span = createCall(request.method, attributes, findEntry(above))?.begin();
  calls.set(request, { span, context: leave() });
  return span;
}

/** The header to send, if any. Only a server on this machine can be under `dev`. */
function chooseTraceparent(span) {
  const isWanted = span && THIS_MACHINE.test(span.attributes["server.address"]);
  return isWanted && !ownSdk.hasProvider() && `00-${span.traceId}-${span.id}-01`;
}

/** The call lasts until the end of its body. If that is never read, it has ended now. */
function noteAnswer(span, status) {
  if (!span || status < 200) return;
  const time = span.work.readClock();
  span.noteStatus(status);
  span.endEarly = () => span.finish(undefined, time);
}

/** Whether the application has cancelled the body. `AbortSignal.timeout` has a DOMException too. */
function isUnwanted(error) {
  const kind = peek(error, "constructor", "name");
  return kind === "DOMException" ? error.name !== "TimeoutError" : /Abort/.test(kind);
}

function watchUndici() {
  const listen = (event, action) =>
    subscribe(`undici:request:${event}`, guarded("tracing fetch", action));
  listen("create", ({ request }) => {
    if (request.upgrade || request.method === "CONNECT") return;
    const origin = String(request.origin).replace(/\/$/, "");
    const header = chooseTraceparent(start(request, origin + request.path));
    if (header && !/traceparent/i.test(request.headers)) request.addHeader("traceparent", header);
  });
  listen("headers", ({ request, response }) =>
    noteAnswer(calls.get(request)?.span, response.statusCode),
  );
  listen("trailers", ({ request }) => calls.get(request)?.span?.finish());
  listen("error", ({ request, error }) => {
    const span = calls.get(request)?.span;
    span?.finish(span.endEarly && isUnwanted(error) ? undefined : error);
  });
  enter(globalThis, "fetch");
}

function startRequest(request, above) {
  if (calls.has(request) || !(request instanceof ClientRequest)) return;
  const { protocol, host, path } = request;
  const url = URL_PARTS.test(path)
    ? path
    : `${protocol}//${request.getHeader("host") ?? host}${path}`;
  const header = chooseTraceparent(start(request, url, above));
  if (header && !request.headersSent && !request.hasHeader("traceparent")) {
    request.setHeader("traceparent", header);
  }
}

function followRequest(request, [event, value]) {
  const call = calls.get(request);
  if (!call) return undefined;
  if (event === "response") {
    noteAnswer(call.span, value.statusCode);
    calls.set(value, call);
  } else if (["error", "close", "upgrade", "connect"].includes(event)) {
    call.span?.finish(event === "error" ? value : undefined);
  }
  return call;
}

function watchClients() {
  watchUndici();
  wrap(Agent.prototype, "addRequest", (_, [request], above) => startRequest(request, above));
  wrap(ClientRequest.prototype, "onSocket", (request, _, above) => startRequest(request, above));
  wrap(ClientRequest.prototype, "emit", followRequest);
  wrap(IncomingMessage.prototype, "push", (response, [chunk]) => {
    if (chunk === null) calls.get(response)?.span?.finish();
  });
}

module.exports = { watchClients };
