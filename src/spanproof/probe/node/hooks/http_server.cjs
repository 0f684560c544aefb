// The requests of `http` and `https` servers, and so of every framework.
// A diagnostics channel announces them too, but cannot put their handlers into a context.

const http = require("node:http");
const net = require("node:net");
const { countRequests, startWatchdog } = require("../blocking.cjs");
const { Body, hashData } = require("../bodies.cjs");
const { noteListening, noteServing } = require("../jobs.cjs");
const { maskOwnQuery } = require("../masks.cjs");
const ownSdk = require("../own_sdk.cjs");
const { expandCatchAll, nameProcedures } = require("../routes.cjs");
const { Request, SERVER, Span } = require("../spans.cjs");
const { peek, runIn, wrap } = require("../wrapping.cjs");
const { readOperation } = require("./graphql.cjs");

// A parent that was not sampled has no span anywhere.
const TRACEPARENT = /^00-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-.[13579bdf]$/;
// What the development servers of Next.js and Vite serve for themselves.
const OF_TOOLS =
  /^\/(_next\/(?!data\/)|__nextjs|__vite|@(vite|fs|id)\/|@react-refresh|node_modules\/)/;
const NEXT_META = Symbol.for("NextInternalRequestMeta");
const QUERY_MAX = 300;
const BODY_MAX = 65_536;

const requests = new WeakMap(); // by IncomingMessage

/** `headers` is a getter, and the application may change what it returns. */
function readHeader({ rawHeaders }, name) {
  const at = rawHeaders.findIndex((text, at) => at % 2 === 0 && text.toLowerCase() === name);
  return at < 0 ? "" : rawHeaders[at + 1];
}

/** Headers that `writeHead` gets are stored only as text. */
function isHtml(response) {
  const type = http.OutgoingMessage.prototype.getHeader.call(response, "content-type");
  return /^content-type: text\/html/im.test(peek(response, "_header") ?? `content-type: ${type}`);
}

class HttpRequest extends Request {
  exception = undefined; // the first that its framework has caught
  hasCrashed = false;
  procedures = undefined; // of tRPC, with commas between them
  #failedProcedure = undefined; // the first exception
  #refusal = undefined;
  beforeEnd = undefined; // for a framework whose route is known only then
  #hasInnerRoute = false;

  constructor(message) {
    const [, path, query] = /^([^?]*)\??(.*)/s.exec(message.url);
    const shown = maskOwnQuery(query).slice(0, QUERY_MAX);
    super(
      new Span(message.method, SERVER, {
        "http.request.method": message.method,
        "url.path": path,
        "url.scheme": message.socket?.encrypted ? "https" : "http",
        "url.query": shown || undefined,
        "spanproof.request.query_hash": shown === query ? undefined : hashData(query),
        "user_agent.original": readHeader(message, "user-agent") || undefined,
      }),
    );
    const ids = !ownSdk.hasProvider() && TRACEPARENT.exec(readHeader(message, "traceparent"));
    if (ids) [, this.root.traceId, this.root.parentId] = ids;
    this.context = { span: this.root };
    this.query = query;
    this.isJson = readHeader(message, "content-type").includes("json");
    const isChunked = readHeader(message, "transfer-encoding") !== "";
    this.body = new Body(isChunked || Number(readHeader(message, "content-length")) > 0);
  }

  /** A running request is written again, in case that it never ends. */
  noteRoute(route) {
    const { root } = this;
    if (typeof route !== "string" || route === root.attributes["http.route"] || root.end) return;
    if (/\/trpc\/[[:*{]/.test(route)) return; // all procedures have it, and the path tells them apart
    root.attributes["http.route"] = route;
    root.name = `${root.attributes["http.request.method"]} ${route}`;
    this.write(root, "running", true);
  }

  /** For a framework that runs within any server. It may handle further requests for this one. */
  noteInnerRoute(route) {
    if (!this.#hasInnerRoute) this.noteRoute(route);
    this.#hasInnerRoute = true;
  }

  /** An error of GraphQL that explains a status of 500, if the server answers with that. */
  noteRefusal(error) {
    this.#refusal ??= error;
  }

  noteFailedProcedure(error) {
    this.#failedProcedure ??= error;
  }

  #nameEndpoint(response) {
    const { "http.route": route, "url.path": path } = this.root.attributes;
    if (this.procedures) this.noteRoute(nameProcedures(route, path, this.procedures));
    else if (route)
      this.noteRoute(expandCatchAll(route, path, response.statusCode, () => isHtml(response)));
  }

  #recordException(statusCode) {
    const { root } = this;
    if (this.exception && (this.hasCrashed || statusCode >= 500)) {
      root.recordException(this.exception);
    } else if (this.#failedProcedure) {
      root.recordException(this.#failedProcedure);
    } else if (this.#refusal && statusCode >= 500) {
      root.recordException(this.#refusal);
    }
  }

  #nameOperation() {
    const { attributes } = this.root;
    const json = this.isJson ? this.body.text.slice(0, BODY_MAX) : undefined;
    const operation = readOperation(json, this.query);
    if (!operation) return;
    this.noteRoute(attributes["http.route"] ?? attributes["url.path"]);
    attributes["graphql.operation.type"] = operation.type;
    attributes["graphql.operation.name"] = operation.name;
    this.root.name += ` (${operation.name})`;
  }

  finish(response) {
    if (this.root.end) return;
    const { req: message, statusCode } = response;
    countRequests(-1);
    if (statusCode < 500) noteServing();
    const page = peek(message, NEXT_META, "match", "definition", "pathname");
    if (page !== "/_error" && page !== "/500") this.noteRoute(page);
    this.beforeEnd?.();
    this.#nameEndpoint(response);
    this.#nameOperation();
    for (const span of [...this.running].reverse()) span.endEarly?.();
    this.#recordException(statusCode);
    this.root.noteStatus(statusCode);
    this.root.attributes["spanproof.request.body_hash"] = this.body.describe(
      message.readableDidRead,
    );
    this.root.finish();
    // A socket may keep its context.
    this.body = this.exception = this.#failedProcedure = this.#refusal = this.beforeEnd = undefined;
  }
}

function start(_server, [event, message]) {
  const isRequest = event === "request" || event === "checkContinue";
  if (!isRequest || !(message instanceof http.IncomingMessage) || ownSdk.isExporting())
    return undefined;
  if (OF_TOOLS.test(message.url)) return { context: {} };
  if (!requests.has(message)) {
    const request = new HttpRequest(message);
    requests.set(message, request);
    request.root.begin();
    runIn({}, countRequests, undefined, [1]); // its timer belongs to no request
  }
  return requests.get(message);
}

/** The span is written before the last bytes go out, since its client may then end the server. */
function endResponse(response, [body]) {
  const isValid = !body || ArrayBuffer.isView(body) || /string|function/.test(typeof body);
  if (isValid) requests.get(response.req)?.finish(response); // else an error page follows
}

/** If a client gives up before the answer, its handler goes on, and so does the request. */
function followResponse(response, [event]) {
  const request = requests.get(response.req);
  if (request && event === "close") {
    const { socket } = response.req;
    if (response.headersSent || !(socket?.readableEnded || socket?.errored))
      request.finish(response);
  }
  return request;
}

/** Some frameworks never end a response whose client has left. They only begin it, or drop it. */
function finishAbandoned(response) {
  if (peek(response, "destroyed")) requests.get(response.req)?.finish(response);
}

function copyBody(message, [chunk]) {
  requests.get(message)?.body?.add(chunk);
}

function watchServers() {
  wrap(net.Server.prototype, "emit", start); // which both kinds of server inherit
  wrap(net.Server.prototype, "listen", (server) => {
    if (!("requestTimeout" in server) || ownSdk.isExporting()) return;
    startWatchdog();
    noteListening();
  });
  wrap(http.ServerResponse.prototype, "end", endResponse);
  wrap(http.ServerResponse.prototype, "writeHead destroy", (response) => ({
    returned: () => finishAbandoned(response),
  }));
  wrap(http.ServerResponse.prototype, "emit", followResponse);
  wrap(http.IncomingMessage.prototype, "push", copyBody);
  // The events of a body come from the socket, and a body parser calls the handler from there.
  wrap(http.IncomingMessage.prototype, "emit", (message) => requests.get(message));
}

module.exports = { findRequest: (message) => requests.get(message), finishAbandoned, watchServers };
