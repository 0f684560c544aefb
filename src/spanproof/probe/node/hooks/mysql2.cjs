// mysql2. Source: its lib/base/connection.js and lib/commands.
//
// Its diagnostics channels do not serve. They do not name the connection, which transactions need,
// and with a subscriber, an error that the application does not listen for is no longer thrown.

const { describeDatabase, finishQuery, startQuery, watchPool } = require("../calls.cjs");
const { enter, findDriverEntry, leave } = require("../entries.cjs");
const { claim } = require("../sockets.cjs");
const { bind, wrap } = require("../wrapping.cjs");

const patched = new WeakSet();
const calls = new WeakMap(); // by command
const preparations = new WeakMap(); // by connection: `{ error }` of its last command, if it prepares

function finish(command, error) {
  const { span, preparation } = calls.get(command);
  const rows = command.onResult && command._rows?.[0]; // a stream keeps none
  finishQuery(span, error ?? preparation?.error, Array.isArray(rows) ? rows.length : undefined);
}

function followEvent(command, [event, error]) {
  const call = calls.get(command);
  if (call && (event === "end" || event === "error")) finish(command, error);
  return call;
}

function start(connection, [command], above) {
  const preparation = preparations.get(connection);
  const text = command.sql ?? command.statement?.query;
  preparations.delete(connection);
  if (typeof text !== "string") {
    // If `execute` cannot prepare its statement, the next command ends without an error.
    const outcome = {};
    if (typeof command.query === "string") preparations.set(connection, outcome);
    command.onResult &&= bind(command.onResult, leave(), (error) =>
      Object.assign(outcome, { error }),
    );
    return;
  }
  const prototype = Object.getPrototypeOf(command);
  if (!patched.has(prototype)) wrap(prototype, "emit", followEvent);
  patched.add(prototype);
  const { database, host, port, socketPath } = connection.config;
  const address = socketPath ? { database, host: socketPath } : { database, host, port };
  const attributes = describeDatabase("mysql", connection, address);
  const entry = findDriverEntry(above);
  const span = startQuery("mysql2", attributes, text, command.parameters, entry);
  const context = leave(entry);
  calls.set(command, {
    span,
    context,
    preparation: "parameters" in command ? preparation : undefined,
  });
  command.onResult &&= bind(command.onResult, context, (error) => finish(command, error));
}

function mysqlConnection({ prototype }) {
  wrap(prototype, "addCommand", start);
  wrap(prototype, "writePacket", (connection) => claim(connection.stream));
}

function mysqlPool({ prototype }) {
  if (!prototype._removeConnection) return;
  enter(prototype, "query execute");
  watchPool(prototype, "getConnection", "mysql2.connect", "mysql");
}

module.exports = { mysqlConnection, mysqlPool };
