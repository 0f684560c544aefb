// What the probe knows about libraries, by the name of their package.

const words = (text) => text.trim().split(/\s+/);

// For what our hooks lack: the X of @opentelemetry/instrumentation-X. `dev` reads the file too.
const OFFICIAL = require("./official/libraries.json");
const INSTRUMENTATIONS = new Map(Object.values(OFFICIAL).flatMap(Object.entries));

// Drivers that have no hook, and whose traffic sockets.cjs would not recognise.
const UNTRACED_DRIVERS = new Set(
  words(`@duckdb/node-api @electric-sql/pglite @neondatabase/serverless @sap/hana-client
    @sqlite.org/sqlite-wasm @tursodatabase/database @valkey/valkey-glide @vscode/sqlite3 aerospike
    couchbase duckdb ibm_db libsql memjs msnodesqlv8 neo4j-driver neo4j-driver-bolt-connection
    node-firebird node-sqlite3-wasm odbc rethinkdb sql.js sqlite3`),
);

// What shows that a bundle has a package, also if it is minified.
const BUNDLED = [
  [/\b(?:pglite|postgres)\.wasm/, "@electric-sql/pglite"],
  [/sql-wasm\.wasm/, "sql.js"],
  [/Neon-Connection-String/, "@neondatabase/serverless"],
  [/OTLPExporterBase|@vercel\/otel\/otlp/, "@opentelemetry/exporter-trace-otlp-http"],
];

// These run the work of one caller on the stack of another: the next middleware inside `next()`,
// a waiting query inside `release()`. A line beyond them did not make the call.
const DISPATCHERS = new Set(
  words(`@hapi/hapi @koa/router @opentelemetry/instrumentation-koa connect express fastify hono koa
    koa-compose koa-router pg-pool restify router`),
);

// Other code between an application and its calls, and programs that run an application.
const HELPERS = new Set(
  words(`astro async ava axios better-sqlite3 bluebird bookshelf cross-fetch denque drizzle-kit
    drizzle-orm follow-redirects got jasmine jest jiti kareem knex ky kysely lodash lodash-es mocha
    mquery mssql mysql2 next node-fetch nuxi nuxt objection p-limit p-map p-queue p-retry pg
    playwright pm2 postgres prisma request require-in-the-middle retry-as-promised rxjs sequelize
    slonik standard-as-callback superagent supertest tap tarn tinypool ts-node ts-node-dev tslib tsx
    typeorm typescript undici vite vite-node vitest webpack dataloader graphql bullmq
    graphile-worker pg-boss react-router @sveltejs/kit @trpc/server argon2 bcrypt bcryptjs
    @noble/hashes`),
);
const HELPER_FAMILIES =
  /^(@(apollo|aws-sdk|babel|envelop|fastify|graphql-tools|jest|mikro-orm|nestjs|nuxt|opentelemetry|playwright|prisma|react-router|remix-run|sequelize|smithy|vitest)\/|(bookshelf|jest|pg|sequelize)-)/;

// A project that forks an ORM, or writes a plugin for one, publishes it in its own scope.
const FORK = /^@[^/]+\/(bookshelf|drizzle-orm|knex|kysely|objection|sequelize|typeorm)$/;
const PLUGIN = /^@[^/]+\/(bookshelf|knex|kysely|objection|sequelize|typeorm)-/;

/** The package of a file in node_modules, or its original. A hidden folder has a tool's output. */
function findPackage(file) {
  const name = /.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(file.replace(/\\/g, "/"))?.[1];
  return name?.startsWith(".") ? undefined : name?.replace(FORK, "$1");
}

function listBundled(text) {
  return BUNDLED.filter(([mark]) => mark.test(text)).map(([, name]) => name);
}

/** Whether a package is a driver, ORM, framework or tool, and so never the application. */
function isInfrastructure(name) {
  const groups = [INSTRUMENTATIONS, UNTRACED_DRIVERS, DISPATCHERS, HELPERS];
  return groups.some((group) => group.has(name)) || HELPER_FAMILIES.test(name) || PLUGIN.test(name);
}

module.exports = {
  DISPATCHERS,
  INSTRUMENTATIONS,
  UNTRACED_DRIVERS,
  findPackage,
  isInfrastructure,
  listBundled,
};
