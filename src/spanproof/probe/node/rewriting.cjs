// Recognises libraries by their text, and makes them hand their classes to the hooks.
//
// Patching the exports of a module would miss ES modules, bundles and Jest's sandbox. So a call of
// `process.__spanproof(rule, …)` is inserted into the code. It adds no line and has no quotes,
// since webpack keeps modules in strings. The rules rely on the names of methods and properties,
// which minifiers keep. A rule that no longer matches costs a line or a route, or is noticed by
// sockets.cjs.

const HOOK = "__spanproof";
const GAP = String.raw`(?:\s|\\[nrt])*`;
const COMMENTS = String.raw`${GAP}(?:(?:/\*(?:[^*]|\*(?!/))*\*/|//[^\n\\]*(?:\n|\\n))${GAP})*`;

/**
 * Hands over the class that has this method. After `}` or `;`, the text `name(…) {` can only be in
 * a class. With `hasInstances`, each new object is handed over too, by a private field.
 */
function inClass(method, hasInstances = false) {
  const head = String.raw`(?:static )?(?:async )?${method} ?\([^()]*\) ?\{`;
  return {
    pattern: new RegExp(`[};](?=${COMMENTS}${head})`, "g"),
    insert: (call, end, at) =>
      `${end};static{${call("this")}}${hasInstances ? `#${HOOK}${at}=${call("this")};` : ""}`,
  };
}

/** Hands over a constructor when this method is assigned, with the methods that it has by then. */
function inPrototype(method) {
  return {
    pattern: new RegExp(
      String.raw`(?<=^|[\s;,}]|\\n)([\w$]+)\.prototype(?=\.${method} ?= ?(?:async )?function)`,
      "g",
    ),
    insert: (call, _, name) => `${name}[${call(name)},/prototype/.source]`,
  };
}

/** Calls the hook whenever a function or a method of this name runs. */
function inFunction(name) {
  const head = String.raw`${name}(?: ?= ?(?:async )?function)? ?\([^()]*\) ?\{`;
  return {
    pattern: new RegExp(String.raw`(?<=[\s.;}]|\\n)${head}`, "g"),
    insert: (call, found) => `${found}${call("0")};`,
  };
}

/** Hands over the value of each expression that the pattern matches. */
function inValue(pattern) {
  return { pattern, insert: (call, value) => `(${call(value)},${value})` };
}

// The function that a lazy PrismaPromise will run (runtime/core/request/createPrismaPromise.ts).
const PRISMA_PROMISE = {
  pattern:
    /return function ?\(([\w$]+)(?:, ?[\w$]+)?\) ?\{(?=[^{]{0,80}\{[^}]{0,150}kind ?=== ?\\?"itx)/g,
  insert: (call, head, action) => `${head}${action}=${call(action)}??${action};`,
};
// In postgres.js 3, only the function that makes a connection has its options (src/connection.js).
const POSTGRES_BACKEND = {
  pattern: new RegExp(String.raw`(?<== ?)\{${GAP}pid: ?null,${GAP}secret: ?null${GAP}\}`, "g"),
  insert: (call, backend) => `((b)=>(${call("b,arguments[0]")},b))(${backend})`,
};
// The routes that match a request are in a private field of Hono's Context (src/context.ts).
const HONO_ROUTES = {
  pattern: /(?<=this\.#?[\w$]+ ?= ?)[\w$]+\.matchResult(?=[;,}])/g,
  insert: (call, routes) => `(${call(`this,${routes}`)},${routes})`,
};
// DataLoader is published with its class compiled to assignments.
const DATA_LOADER = {
  pattern: /(?<=\s)_proto(?=\.loadMany = function)/g,
  insert: (call, prototype) => `Object(${prototype},${call(prototype)})`,
};
// Bookshelf makes its classes by `extend` (lib/model.js, lib/collection.js), and has a mixin for
// the methods of a many-to-many relation (lib/relation.js).
const BOOKSHELF_CLASS = inValue(
  /(?<=^module\.exports = )BookshelfModel|^BookshelfCollection(?=\.)/gm,
);
const BOOKSHELF_PIVOT = {
  pattern: /^module\.exports = Relation;/gm,
  insert: (call, statement) => `${call("PivotHelpers")};${statement}`,
};
// GraphQL passes the errors of resolvers through this (src/error/locatedError.ts).
const RESOLVER_ERROR = {
  pattern: /function locatedError\((\w+), nodes, path\) \{/g,
  insert: (call, head, error) => `${head}${call(error)};`,
};
// Next.js wraps `fetch` in a function that awaits its cache first (server/lib/patch-fetch.ts).
const NEXT_FETCH = {
  pattern: /(?<=[\s;,])globalThis(?=\.fetch ?=[^=])/g,
  insert: (call) => `Object(${call("globalThis")}??globalThis)`,
};
// SvelteKit gives the event its route (src/runtime/server/respond.js).
const SVELTEKIT_ROUTE = {
  pattern: /(?<=([\w$]+)\.route ?= ?\{\s*id: ?)[\w$]+\.id(?=\s*\})/g,
  insert: (call, id, event) => `(${call(`${event},${id}`)},${id})`,
};
// React Router and Remix copy the parameters of a request's matches (server-runtime/server.ts).
const REACT_ROUTER_MATCHES = inValue(/(?<=Object\.assign\([\w$]+, ?)[\w$]+(?=\[0\]\.params\))/g);
// AdonisJS gives the context its route (src/server/factories/route_finder.ts).
const ADONIS_ROUTE = inValue(/(?<=ctx\.route = )route\.route(?=;)/g);
// `isBatchCall ? opts.path.split(",") : [opts.path]` in tRPC 10 and 11 (http/contentType.ts).
const TRPC_PATH = {
  pattern:
    /(?<=[=,] ?)[\w$]+(?= ?\? ?(?:decodeURIComponent\()?([\w$]+\.path)\)?\.split\(\\?["'`],\\?["'`]\) ?: ?\[)/g,
  insert: (call, isBatch, path) => `(${call(path)},${isBatch})`,
};
const TRPC_FORMATTER = {
  pattern: /(?<=[\s,]|\\n)(?!this\b)[\w$]+(?=\.errorFormatter\()/g,
  insert: (call, config) => `Object(${call(config)}??${config})`,
};
// graphile-worker calls a task in a closure (src/worker.ts).
const GRAPHILE_TASK = {
  pattern: /(?<=await )[\w$]+(?=\(([\w$]+)\.payload,)/g,
  insert: (call, task, job) => `(${call(`${task},${job}`)}??${task})`,
};

// The hook, the packages, a text that the code must have, and the edit.
const RULES = [
  ["pgClient", "pg", "_pulseQueryQueue", inClass("_pulseQueryQueue")],
  ["pgClient", "pg", "prototype._pulseQueryQueue", inPrototype("(?:end|setTypeParser)")],
  ["pgPool", "pg-pool", "_pendingQueue", inClass("_pulseQueue")],
  ["postgresQuery", "postgres", "onlyDescribe", inClass("readable", true)],
  ["postgresBackend", "postgres", "describeFirst", POSTGRES_BACKEND],
  ["mysqlConnection", "mysql2", "_addCommandClosedState", inClass("_resolveNamedPlaceholders")],
  ["mysqlPool", "mysql2", "_freeConnections", inClass("releaseConnection")],
  ["prismaPromise", "@prisma/client", "PrismaPromise", PRISMA_PROMISE],
  [
    "prisma",
    "@prisma/client",
    "PrismaPromise",
    inClass("(?:_transactionWithCallback|dispatchBatches|requestBatch)"),
  ],
  ["prismaCollection", "@prisma/orm-family-sql", "createAndCount", inClass("whereUnique")],
  ["prismaRows", "@prisma/orm-framework", "ITERATOR_CONSUMED", inClass("toArray", true)],
  ["drizzleQuery", "drizzle-orm", "entityKind", inClass("(?:finally|getSelectedFields)", true)],
  [
    "drizzleDatabase",
    "drizzle-orm",
    "entityKind",
    inClass("(?:findFirst|selectDistinct|transaction)"),
  ],
  ["kysely", "kysely", "provideConnection", inClass("(?:transformQuery|setIsolationLevel)")],
  ["typeorm", "typeorm", "getManyAndCount", inClass("(?:findOneByOrFail|getManyAndCount)")],
  ["typeormWrite", "typeorm", "transactionStartedByUs", inClass("returning")],
  ["typeormSource", "typeorm", "buildMetadatas", inClass("createEntityManager")],
  ["sequelizeModel", "sequelize", "findCreateFind", inClass("findCreateFind")],
  ["sequelize", "sequelize", "showAllSchemas", inClass("getQueryInterface")],
  ["knexClient", "knex", "poolDefaults", inClass("initializeDriver")],
  ["knexBuilder", "knex", "_statements", inClass("withRecursive", true)],
  ["knexTransaction", "knex", "_evaluateContainer", inClass("_evaluateContainer", true)],
  ["knexRunner", "knex", "ensureConnection", inClass("queryArray")],
  ["bluebird", "bluebird", "_settlePromiseFromHandler", inPrototype("_settlePromises")],
  ["bookshelf", "bookshelf", "_handleEager", BOOKSHELF_CLASS],
  ["bookshelf", "bookshelf", "_processPivot", BOOKSHELF_PIVOT],
  ["objection", "objection", "withGraphFetched", inClass("withGraphJoined")],
  ["mikroOrm", "@mikro-orm/core", "getUnitOfWork", inClass("getEntityFactory")],
  ["mongoose", "mongoose", "_mongooseOptions", inPrototype("populate")],
  ["dataLoader", "dataloader", "_batchLoadFn", DATA_LOADER],
  ["axios", "axios", "paramsSerializer", inClass("getUri")],
  ["expressLayer", "express router", "Failed to decode param", inPrototype("match")],
  ["honoContext", "hono", "no FetchEvent", HONO_ROUTES],
  ["resolverError", "graphql", "function locatedError(", RESOLVER_ERROR],
  ["nestErrors", "@nestjs/core", "invokeCustomFilters", inClass("setCustomFilters")],
  ["nextServer", "next", "logErrorWithOriginalStack", inClass("getCompilationError")],
  ["nextRequests", "next", "handleRequestImpl", inClass("handleRequestImpl")],
  ["nextRoute", "next", "instrumentationOnRequestError", inClass("onRequestError")],
  ["nextFetch", "next", ".__nextPatched", NEXT_FETCH],
  ["viteModules", "vite", "runInlinedModule", inClass("runExternalModule")],
  ["svelteKitRoute", "@sveltejs/kit", "x-sveltekit-normalize", SVELTEKIT_ROUTE],
  [
    "reactRouterRoute",
    "react-router @remix-run/server-runtime",
    "handleDataRequest",
    REACT_ROUTER_MATCHES,
  ],
  ["adonisRoute", "@adonisjs/http-server", "ctx.routeKey", ADONIS_ROUTE],
  ["trpcProcedures", "@trpc/server", "Batching is not enabled", TRPC_PATH],
  ["trpcFormatter", "@trpc/server", "httpStatus:", TRPC_FORMATTER],
  ["bullmqWorker", "bullmq", "callProcessJob", inClass("callProcessJob")],
  ["pgBossManager", "pg-boss", "Workers are disabled", inClass("createJob")],
  ["pgBoss", "pg-boss", "class PgBoss", inClass("stop")],
  ["pgBossTelemetry", "pg-boss", "unobserveQueues", inClass("unobserveQueues")],
  ["graphileTask", "graphile-worker", "Unsupported task", GRAPHILE_TASK],
  ["passwordHash", "bcryptjs", "BCRYPT_SALT_LEN", inFunction("_crypt")],
  ["passwordHash", "@noble/hashes", "asyncTick", inFunction("(?:argon2|pbkdf2|scrypt)Init")],
  // The functions in which other queues run a job.
  ["otherWorker", "agenda @hokify/agenda @pulsecron/pulse", "lockedJobs", inFunction("runOrRetry")],
  ["otherWorker", "bee-queue", "_getNextJob", inFunction("_runJob")],
  ["otherWorker", "better-queue", "prototype._startBatch", inFunction("_startBatch")],
  ["otherWorker", "bree", "closeWorkerAfterMs", inFunction("createWorker")],
  ["otherWorker", "bull", "Missing process handler", inFunction("processJob")],
  ["otherWorker", "faktory-worker", "faktory-worker:worker", inFunction("handle")],
  ["otherWorker", "groupmq", "groupmq", inFunction("processSingleJob")],
  ["otherWorker", "node-resque", "No job defined for class", inFunction("perform")],
  ["otherWorker", "sqs-consumer", "handleMessageBatch", inFunction("execute(?:Batch)?Handler")],
].map(([hook, packages, mark, edit], number) => ({
  hook,
  packages: packages.split(" "),
  mark,
  call: (values) => `globalThis.process?.${HOOK}?.(${number},${values})`,
  ...edit,
}));

const PACKAGES = new Set(RULES.flatMap((rule) => rule.packages));

/** Whether a rule may match in this package. Code outside any package may be a bundle. */
function hasRules(name) {
  return name === undefined || PACKAGES.has(name);
}

/** Each `{ at, old, edited }` in this text, in order. */
function listEdits(text, name) {
  return RULES.filter(
    ({ packages, mark }) => (!name || packages.includes(name)) && text.includes(mark),
  )
    .flatMap(({ pattern, insert, call }) =>
      Array.from(text.matchAll(pattern), (match) => ({
        at: match.index,
        old: match[0],
        edited: insert(call, ...match, match.index),
      })),
    )
    .sort((one, other) => one.at - other.at);
}

function rewrite(text, name) {
  const edits = listEdits(text, name);
  if (edits.length === 0 || text.includes(HOOK)) return text; // it may pass two of our hooks
  let [result, end] = ["", 0];
  for (const { at, old, edited } of edits) {
    result += text.slice(end, at) + edited;
    end = at + old.length;
  }
  return result + text.slice(end);
}

/** The position in a text of what is at this position after its edits. */
function restorePosition(edits, position) {
  let restored = position;
  for (const { at, old, edited } of edits) {
    if (restored >= at + edited.length) restored -= edited.length - old.length;
    else break;
  }
  return restored;
}

module.exports = { HOOK, RULES, hasRules, listEdits, restorePosition, rewrite };
