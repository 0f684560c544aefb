// Where applications enter ORMs and HTTP clients. The drivers' hooks record the calls themselves.
//
// In a bundle, a rule of rewriting.cjs may also match another class with a method of that name.
// So a hook first asks for a second method. Source: the libraries' classes, as named here.

const { describeDatabase, finishQuery, startQuery } = require("../calls.cjs");
const {
  build,
  enter,
  enterAround,
  expectCall,
  findEntry,
  remember,
  run,
} = require("../entries.cjs");
const { hasPatched } = require("../official/instrumentations.cjs");
const { bind, follow, getContext, isObject, peek, wrap } = require("../wrapping.cjs");

const DRIZZLE_KIND = Symbol.for("drizzle:entityKind");
const HOOKED_BY_KNEX = /^(better-sqlite3|cockroachdb|mysql2|pg.*)$/; // its names for our drivers

const patched = new WeakSet();
const batched = new WeakMap(); // the context of a Prisma query that waits for its batch

function prismaPromise(action, above) {
  const entry = findEntry(above, "prisma");
  return (...values) => bind(action, expectCall(entry))(...values);
}

/** PrismaClient, DataLoader and the engines. All batches of a tick start in the first's context. */
function prisma({ prototype }) {
  if (prototype._transactionWithCallback) {
    enterAround(prototype, "$transaction", "prisma");
  } else if (prototype.dispatchBatches) {
    wrap(prototype, "request", (_, [{ protocolQuery }]) => {
      if (isObject(protocolQuery)) batched.set(protocolQuery, getContext());
    });
  } else {
    wrap(prototype, "request requestBatch", (_, [queries]) => ({
      context: batched.get(Array.isArray(queries) ? queries[0] : queries),
    }));
  }
}

/** Prisma 8 has other methods than the advice for "prisma" names, so its queries name no ORM. */
function prismaCollection({ prototype }) {
  const names = `aggregate create createAndCount deleteAndCount deleteFirst first firstOrThrow
    updateAndCount updateFirst upsert`;
  enter(prototype, names);
}

/** Its AsyncIterableResult, which methods such as `all` return. */
function prismaRows(subject, above) {
  if (peek(subject, "firstOrThrow")) remember(subject, above);
  else if (peek(subject, "prototype", "firstOrThrow")) run(subject.prototype, "toArray");
}

/** QueryPromise, whose methods the selects copy; their TypedQueryBuilder; and CountBuilder. */
function drizzleQuery(subject, above) {
  if (typeof subject !== "function") {
    if (peek(subject, "constructor", DRIZZLE_KIND)) remember(subject, above, "drizzle");
  } else if (peek(subject, DRIZZLE_KIND)) {
    run(subject.prototype, "then", "drizzle");
  }
}

/** A database, or the builder of relational queries. In version 1, these are no QueryPromise. */
function drizzleDatabase(Class) {
  if (!/Database|QueryBuilder/.test(peek(Class, DRIZZLE_KIND)) || patched.has(Class)) return;
  patched.add(Class);
  build(Class.prototype, "$count execute findFirst findMany", "drizzle");
  enterAround(Class.prototype, "transaction", "drizzle");
}

/** QueryExecutorBase, and the builders of transactions. */
function kysely({ prototype }) {
  if (prototype.transformQuery) enter(prototype, "executeQuery", "kysely");
  else enterAround(prototype, "execute", "kysely");
}

/** EntityManager and SelectQueryBuilder. */
function typeorm({ prototype }) {
  enter(
    prototype,
    "getCount getExists getMany getManyAndCount getOne getRawAndEntities getRawMany",
    "typeorm",
  );
  if (!prototype.getRepository) return;
  enter(prototype, "preload recover remove save softRemove", "typeorm");
  enterAround(prototype, "transaction", "typeorm");
}

function typeormWrite({ prototype }) {
  if (prototype.output) enter(prototype, "execute", "typeorm");
}

function typeormSource({ prototype }) {
  enter(prototype, "query", "typeorm");
}

function sequelizeModel(Model) {
  const names = `aggregate bulkCreate count create destroy findAll findAndCountAll findCreateFind
    findOne findOrCreate increment update upsert`;
  enter(Model, names, "sequelize");
  enter(Model.prototype, "destroy increment reload save update", "sequelize");
}

function sequelize({ prototype }) {
  enter(prototype, "query", "sequelize");
  enterAround(prototype, "transaction", "sequelize");
}

/** A driver without a hook, such as sqlite3, gets its spans here. */
function traceKnex({ driverName, dialect }, [connection, query], above) {
  const official = driverName === "mssql" ? "tedious" : driverName;
  if (HOOKED_BY_KNEX.test(driverName) || hasPatched(official)) return undefined;
  const system = dialect === "sqlite3" ? "sqlite" : dialect;
  const database = describeDatabase(system, isObject(connection) ? connection : undefined);
  const span = startQuery(
    "knex",
    database,
    query.sql ?? query,
    query.bindings,
    findEntry(above, "knex"),
  );
  const finish = (error, done) =>
    finishQuery(span, error, system === "sqlite" && done?.response?.length);
  return span && { returned: (promise) => follow(promise, finish) };
}

function knexClient({ prototype }) {
  build(prototype, "raw", "knex");
  wrap(prototype, "query", traceKnex);
}

function knexBuilder(subject, above) {
  if (typeof subject !== "function") remember(subject, above, "knex");
}

function knexTransaction(subject, above) {
  if (typeof subject !== "function") remember(subject, above, "knex");
  else enterAround(subject.prototype, "_evaluateContainer", "knex");
}

function knexRunner({ prototype }) {
  run(prototype, "run stream", "knex", (runner) => runner.builder);
}

/** It runs all pending callbacks in the context of the first, which may be another request's. */
function bluebird({ prototype }) {
  const contexts = new WeakMap(); // by the promise that a callback will settle
  const returned = (promise) => void (isObject(promise) && contexts.set(promise, getContext()));
  wrap(prototype, "_then", () => ({ returned }));
  wrap(prototype, "_settlePromiseFromHandler", (_, values) => ({
    context: contexts.get(values[3]),
  }));
}

/** Model, Collection and PivotHelpers. Many frames of plugins may be between them and a hook. */
function bookshelf(subject) {
  if (patched.has(subject)) return;
  patched.add(subject);
  const names = `attach count create destroy detach fetch fetchAll fetchOne fetchPage load refresh
    save updatePivot`;
  enterAround(subject.prototype ?? subject, names, "knex", "bookshelf");
}

/** A query runs when it is awaited. It is made without its constructor, but always by `init`. */
function objection(QueryBuilder) {
  if (!QueryBuilder.prototype.withGraphFetched) return;
  wrap(QueryBuilder, "init", (_, [query], above) => remember(query, above, "knex"));
  run(QueryBuilder.prototype, "execute", "knex");
}

/** EntityManager. */
function mikroOrm({ prototype }) {
  if (!prototype.findAndCount) return;
  const names = `count find findAll findAndCount findByCursor findOne findOneOrFail flush insert
    insertMany nativeDelete nativeUpdate populate refresh upsert upsertMany`;
  enter(prototype, names, undefined, "@mikro-orm/core");
  enterAround(prototype, "transactional");
}

function mongoose({ prototype }) {
  if (!Object.hasOwn(prototype, "toConstructor")) return; // it is not Query
  const names = `countDocuments deleteMany deleteOne distinct find findOne findOneAndDelete
    findOneAndUpdate updateMany updateOne`;
  build(prototype, names);
  run(prototype, "then catch"); // the official instrumentation starts its span in `exec`
}

/** A batch runs in the context of its first key. That counts if its function is a library's. */
function dataLoader(prototype) {
  enterAround(prototype, "load");
}

function axios({ prototype }) {
  enter(prototype, "request");
}

module.exports = {
  axios,
  bluebird,
  bookshelf,
  dataLoader,
  drizzleDatabase,
  drizzleQuery,
  knexBuilder,
  knexClient,
  knexRunner,
  knexTransaction,
  kysely,
  mikroOrm,
  mongoose,
  objection,
  prisma,
  prismaCollection,
  prismaPromise,
  prismaRows,
  sequelize,
  sequelizeModel,
  typeorm,
  typeormSource,
  typeormWrite,
};
