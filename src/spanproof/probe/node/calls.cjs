// Starts the spans of calls. Each function returns undefined for a call that is not recorded.
// Source: OpenTelemetry semantic conventions 1.37, for database and HTTP client spans.

const { notePlaces } = require("./callers.cjs");
const { createContext, findDriverEntry, noteCheckout } = require("./entries.cjs");
const { findJob } = require("./jobs.cjs");
const ownSdk = require("./own_sdk.cjs");
const { hashPlaceholders } = require("./placeholders.cjs");
const { describeCode } = require("./scripts.cjs");
const { CLIENT, INTERNAL, MS, Span, findParent } = require("./spans.cjs");
const { reportUnseen } = require("./spool.cjs");
const { hashValues, readStatement } = require("./statements.cjs");
const { bind, follow, wrap } = require("./wrapping.cjs");

// These ORMs build on Knex or Kysely. Their words count if the application calls their package.
const MAPPER = /^(?:(objection|bookshelf)$|@adonisjs\/(lucid)$|@(mikro-orm)\/)/;

const numbers = new WeakMap();
let nConnections = 0;

/** A span with its place in the program, which has not begun yet. */
function createCall(name, attributes, entry, kind = CLIENT) {
  entry.awaitsCall = false;
  if (ownSdk.isExporting()) return undefined;
  const parent = findParent() ?? findJob(entry);
  if (!parent) return undefined;
  if (entry.isTool && entry.nRunning === 0) {
    parent.work.noteLoading();
    return undefined;
  }
  notePlaces(attributes, entry, parent.work);
  return new Span(name, kind, attributes, parent);
}

/** The attributes of a database. `connection` is any object that stands for one connection. */
function describeDatabase(system, connection, { database, host, port } = {}) {
  if (connection && !numbers.has(connection)) numbers.set(connection, ++nConnections);
  return {
    "db.system.name": system,
    "db.namespace": typeof database === "string" ? database : undefined,
    "server.address": typeof host === "string" ? host : undefined,
    "server.port": Number(port) || undefined,
    "spanproof.db.connection": numbers.get(connection),
  };
}

/** Gives a span its statement. `values` count only for hashes, which show duplicates and pages. */
function noteStatement(span, statement, values) {
  const { attributes } = span;
  const system = attributes["db.system.name"];
  const { operation, text, literals, sources, table } = readStatement(statement, system);
  const hash = hashValues(literals, values);
  span.name = operation;
  span.table = table;
  attributes["db.query.text"] = text;
  attributes["spanproof.query.values_hash"] = hash;
  attributes["spanproof.query.placeholder_hashes"] =
    hash && sources && hashPlaceholders(sources, values, system, hashValues);
}

function findMapper({ called = "" }) {
  return MAPPER.exec(called)?.slice(1).find(Boolean);
}

function startQuery(driver, database, statement, values, entry) {
  if (ownSdk.isExporting() && !ownSdk.instruments(driver) && !ownSdk.instruments(entry.orm)) {
    const reason = "the application's own OpenTelemetry SDK does not instrument it";
    reportUnseen(`${driver} is loaded, but its queries are not traced: ${reason}`);
  }
  if (typeof statement !== "string") return undefined;
  const { isAboutSchema, isSetUp } = readStatement(statement, database["db.system.name"]);
  if (entry.nRunning === 0 || !findParent() ? isAboutSchema || isSetUp : isSetUp && entry.orm) {
    findParent()?.work.noteLoading(); // an ORM connects, or inspects or changes the schema
    return undefined;
  }
  database["spanproof.orm.name"] = findMapper(entry) ?? entry.orm;
  const span = createCall("query", database, entry);
  if (span) noteStatement(span, statement, values);
  return span?.begin();
}

function finishQuery(span, error, nRows) {
  if (!span || span.end) return;
  if (!error && typeof nRows === "number" && (span.name === "SELECT" || span.name === "WITH")) {
    span.attributes["db.response.returned_rows"] = nRows;
    span.work.noteRows(span.table, nRows);
  }
  span.finish(error);
}

/**
 * Follows the method that takes a connection from a pool. A caller that waits keeps its line and
 * its request, whoever releases one. The wait is no call unless it fails, but it explains time.
 */
function watchPool(prototype, method, name, system) {
  wrap(prototype, method, (_pool, values, above) => {
    const parent = findParent();
    const hasCallback = typeof values[0] === "function";
    const context = hasCallback && createContext(findDriverEntry(above));
    const start = parent?.work.readClock();
    const noteEnd = (error, connection) => {
      noteCheckout(connection, context.entry);
      if (!parent || (!error && parent.work.readClock() - start < MS)) return;
      const failure = { "db.system.name": system, ...describeCode(context.entry?.places[0]) };
      const span = new Span(name, error ? CLIENT : INTERNAL, error ? failure : {}, parent);
      span.start = start;
      span.finish(error);
    };
    if (hasCallback) values[0] = bind(values[0], context, noteEnd);
    return parent && !hasCallback && { returned: (promise) => promise && follow(promise, noteEnd) };
  });
}

module.exports = {
  createCall,
  describeDatabase,
  finishQuery,
  noteStatement,
  startQuery,
  watchPool,
};
