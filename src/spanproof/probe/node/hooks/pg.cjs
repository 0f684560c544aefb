// node-postgres, which has no diagnostics channel. Source: pg's lib/client.js and lib/query.js.

const { describeDatabase, finishQuery, startQuery, watchPool } = require("../calls.cjs");
const { enter, findDriverEntry, leave } = require("../entries.cjs");
const { claim } = require("../sockets.cjs");
const { bind, peek, wrap } = require("../wrapping.cjs");

const patched = new WeakSet();
const calls = new WeakMap(); // by pg's Query: its span, and the context of its callback
let sending; // the entry of the running call of `query`

function finish(query, error) {
  const call = calls.get(query);
  const result = query._results?.at?.(-1) ?? query._results;
  finishQuery(call?.span, error ?? query._canceledDueToError, result?.rowCount);
  return call;
}

function patchQuery({ prototype }) {
  patched.add(prototype);
  wrap(prototype, "handleError", (query, [error]) => finish(query, error));
  if (prototype.handleReadyForQuery)
    wrap(prototype, "handleReadyForQuery", (query) => finish(query));
  else wrap(prototype, "emit", (query, [event]) => event === "end" && finish(query)); // pg-native
}

/** The callbacks of pg-cursor come from the socket, which another request may have opened. */
function patchCursor(prototype) {
  if (patched.has(prototype) || !peek(prototype, "handlePortalSuspended")) return;
  patched.add(prototype);
  wrap(prototype, "read close", (_cursor, values) => {
    if (typeof values.at(-1) === "function") values.push(bind(values.pop(), leave()));
  });
}

/** `query` has just queued its arguments as one object, and asks the client to send it. */
function start(client, Query, entry) {
  const query = (peek(client, "_queryQueue") ?? peek(client, "queryQueue")).at(-1);
  if (!query || calls.has(query)) return;
  if (!patched.has(Query.prototype)) patchQuery(Query);
  const own = peek(query, "cursor") ?? query; // of pg-query-stream
  const text =
    peek(own, "text") ?? peek(client, "connection", "parsedStatements", peek(own, "name"));
  const database = describeDatabase("postgresql", client, client);
  const span = startQuery("pg", database, text, peek(own, "values"), entry);
  calls.set(query, { span, context: leave(entry) });
  if (query instanceof Query) return;
  finishQuery(span); // a cursor is counted, but not timed
  patchCursor(Object.getPrototypeOf(own));
}

function pgClient(Client) {
  const { prototype } = Client;
  if (!prototype._pulseQueryQueue || !prototype.query || patched.has(prototype)) return;
  patched.add(prototype);
  const returned = () => {
    sending = undefined;
  };
  wrap(prototype, "query", (client, _values, above) => {
    sending = findDriverEntry(above, client);
    return { returned };
  });
  wrap(prototype, "_pulseQueryQueue", (client) => {
    claim(client.connection?.stream);
    if (sending) start(client, Client.Query, sending);
    sending = undefined;
  });
}

function pgPool({ prototype }) {
  if (!prototype.newClient) return;
  enter(prototype, "query");
  watchPool(prototype, "connect", "pg-pool.connect", "postgresql");
}

module.exports = { pgClient, pgPool };
