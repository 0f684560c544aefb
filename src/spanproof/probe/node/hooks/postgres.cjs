// Postgres.js. Source: its src/query.js and src/connection.js, in versions 3 and 4.
//
// The diagnostics channel of version 4 does not serve. It has no values, by which duplicates are
// found, and it publishes a query only after the caller has left the stack.

const { describeDatabase, finishQuery, noteStatement, startQuery } = require("../calls.cjs");
const { leave, recall, remember } = require("../entries.cjs");
const { expected } = require("../sockets.cjs");
const { bind, peek, wrap } = require("../wrapping.cjs");

const TYPES = /\bfrom\s+pg_catalog\.pg_type\b/; // which each new connection asks for
const UNKNOWN = () => {}; // a value that has no hash

const settings = new WeakMap(); // by the `state` of a connection
const spans = new WeakMap(); // by a query that has not settled

function describe({ state, handler }) {
  const { database, host, port } = handler?.options ?? settings.get(state) ?? {};
  return describeDatabase("postgresql", state, { database, host: host?.[0], port: port?.[0] });
}

/** Only now are its fragments joined, and its connection chosen. */
function finish(query, error, rows) {
  const span = spans.get(query);
  if (!spans.delete(query)) return;
  expected.PostgreSQL -= 1;
  if (!span) return;
  const text = query.built?.text ?? query.string;
  if (typeof text === "string")
    noteStatement(span, text, query.built?.values ?? peek(query, "parameters"));
  Object.assign(span.attributes, describe(query));
  finishQuery(span, error, query.cursorFn || query.forEachFn ? undefined : peek(rows, "length"));
}

function start(query, _values, above) {
  if (query.executed) return;
  const parts = query.strings.filter((part) => typeof part === "string");
  const text = parts.map((part, at) => (at ? `$${at}${part}` : part)).join("");
  const entry = recall(query, above);
  const isOwn = !query.tagged && TYPES.test(text);
  const span = isOwn ? undefined : startQuery("postgres", describe(query), text, UNKNOWN, entry);
  spans.set(query, span);
  expected.PostgreSQL += 1;
  const context = leave(); // callbacks come from the socket, which another request may have opened
  if (typeof query.forEachFn === "function") query.forEachFn = bind(query.forEachFn, context);
  // A cursor is timed up to its first rows.
  if (query.cursorFn) query.cursorFn = bind(query.cursorFn, context, () => finish(query));
  if (!Object.hasOwn(query, "resolve")) return; // in version 4 these are methods
  query.resolve = bind(query.resolve, context, (rows) => finish(query, undefined, rows));
  query.reject = bind(query.reject, context, (error) => finish(query, error));
}

function postgresQuery(subject, above) {
  if (typeof subject !== "function") return remember(subject, above);
  const { prototype } = subject;
  if (!peek(prototype, "handle") || !peek(prototype, "cursor")) return;
  wrap(prototype, "handle", start);
  wrap(prototype, "resolve", (query, [rows]) => finish(query, undefined, rows));
  wrap(prototype, "reject", (query, [error]) => finish(query, error));
}

function postgresBackend(state, _above, options) {
  settings.set(state, options);
}

module.exports = { postgresBackend, postgresQuery };
