// better-sqlite3 and node:sqlite. Both are native classes that answer at once, with like methods.

const Module = require("node:module");
const { describeDatabase, finishQuery, startQuery } = require("../calls.cjs");
const { findDriverEntry } = require("../entries.cjs");
const { guarded } = require("../spool.cjs");
const { peek, wrap } = require("../wrapping.cjs");

const BUILT_IN = "node:sqlite";
const { getBuiltinModule } = process;

// How many rows each method has returned. An iterator is counted as a query, but not timed.
const ROWS = {
  all: (rows) => rows.length,
  get: (row) => Number(row !== undefined),
  iterate: () => undefined,
  run: () => undefined,
};

const patched = new WeakSet();
const prepared = new WeakMap(); // by statement: `{ connection, text }`
const inMemory = new WeakMap(); // by connection: the name of its database
let nInMemory = 0;
let locate; // `location` of node:sqlite, if it has that, before a subclass can replace it

function findFile(driver, connection) {
  if (driver !== BUILT_IN) return peek(connection, "name");
  try {
    return locate.call(connection) ?? "";
  } catch {
    return undefined; // the connection is closed, or this Node cannot say
  }
}

/** Without a file, a connection's database is its own. */
function nameDatabase(driver, connection) {
  const file = findFile(driver, connection);
  if (file !== "" && file !== ":memory:") return file;
  if (!inMemory.has(connection)) inMemory.set(connection, `:memory:${++nInMemory}`);
  return inMemory.get(connection);
}

function trace(driver, { connection, text }, values, above, countRows) {
  const name = nameDatabase(driver, connection);
  const database = describeDatabase("sqlite", connection, { database: name });
  const span = startQuery(driver, database, text, values, findDriverEntry(above));
  return (
    span && {
      returned: (result) => finishQuery(span, undefined, countRows?.(result)),
      threw: (error) => finishQuery(span, error),
    }
  );
}

function patchStatements(driver, prototype) {
  patched.add(prototype);
  wrap(prototype, "bind", (statement, values) => {
    if (prepared.has(statement)) prepared.get(statement).bound = values;
  });
  for (const [name, countRows] of Object.entries(ROWS)) {
    wrap(prototype, name, (statement, values, above) => {
      const known = prepared.get(statement);
      if (!known) return undefined;
      // A tag store gets its statement with each call, as a template.
      const text = known.text ?? (Array.isArray(values[0]) && values[0].join("?"));
      return trace(driver, { ...known, text }, known.bound ?? values, above, countRows);
    });
  }
}

function patchDatabase(driver, { prototype }) {
  if (patched.has(prototype)) return;
  patched.add(prototype);
  wrap(prototype, "exec", (connection, [text], above) =>
    trace(driver, { connection, text }, [], above),
  );
  wrap(prototype, "prepare createTagStore", (connection, [first], above) => {
    const known = { connection, text: typeof first === "string" ? first : undefined };
    return {
      returned(statement) {
        const methods = Object.getPrototypeOf(statement);
        if (!patched.has(methods)) patchStatements(driver, methods);
        prepared.set(statement, known);
      },
      threw: (error) => trace(driver, known, [], above)?.threw(error),
    };
  });
}

function patchAddon({ Database }) {
  if (Database) patchDatabase("better-sqlite3", Database);
}

const patchBuiltIn = guarded(`tracing ${BUILT_IN}`, () => {
  const { DatabaseSync } = getBuiltinModule(BUILT_IN);
  locate ??= peek(DatabaseSync.prototype, "location");
  patchDatabase(BUILT_IN, DatabaseSync);
});

/** It is loaded only when the application loads it, since Node 22 then prints a warning. */
function watchBuiltIn() {
  if (!Module.isBuiltin(BUILT_IN)) return;
  const observe = (_, [name]) => name === BUILT_IN && { returned: patchBuiltIn };
  wrap(Module, "_load", observe);
  wrap(process, "getBuiltinModule", observe);
}

/** Without a hook for `import`, that warning is the only sign. It comes while the module loads. */
function watchWarning() {
  if (!Module.isBuiltin(BUILT_IN)) return;
  wrap(process, "emitWarning", (_, [text]) => {
    if (typeof text === "string" && text.startsWith("SQLite is")) queueMicrotask(patchBuiltIn);
  });
}

module.exports = { BUILT_IN, patchAddon, patchBuiltIn, watchBuiltIn, watchWarning };
