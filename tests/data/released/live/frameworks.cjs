// Bugs in Express, Fastify and Hono, and in queries. Each route gets a request.

const { getRequestListener } = require("@hono/node-server");
const express = require("express");
const fastify = require("fastify");
const { Hono } = require("hono");
const createKnex = require("knex");
const { Pool } = require("pg");
const { default: postgres = require("postgres") } = require("postgres");
const { listen, send } = require("./plain.cjs");

// The first probe named a query by its host, so that must be the same in each run.
process.chdir(process.env.DATABASE_FOLDER);
const connection = { host: "/proc/self/cwd", user: "test", database: "postgres" };
const pool = new Pool(connection);
const knex = createKnex({ client: "pg", connection });
const sql = postgres(connection);

async function load(column) {
  for (let n = 0; n < 15; n++) await pool.query(`SELECT ${column} FROM pg_am WHERE oid = $1`, [n]);
}

function serveExpress() {
  const [app, shop] = [express().set("env", "test"), express.Router()];
  const answer = (work) => (_request, response, next) => work().then(() => response.end(), next);
  shop.get(
    "/shelves/:shelf",
    answer(() => load("amname")),
  );
  shop.get(
    "/",
    answer(() => load("amhandler")),
  );
  app.use("/shops/:shop", shop);
  app.use("/guarded", function checkLogin() {
    throw new RangeError("the session is too old");
  });
  app.use(
    "/counted",
    answer(() => load("tableoid")),
  );
  app.get("/order/:item", () => {
    throw new TypeError("no kettle is left");
  });
  app.get(
    "/late",
    answer(() => Promise.reject(new Error("the till is closed"))),
  );
  app.get(
    "/missing",
    answer(() => pool.query("SELECT id FROM nowhere")),
  );
  app.get(
    "/knex",
    answer(async () => {
      for (let n = 0; n < 15; n++)
        await knex("pg_class").select("relname").where({ oid: n }).first();
    }),
  );
  app.get(
    "/knex-missing",
    answer(async () => knex("absent").where({ id: 1 })),
  );
  app.get(
    "/tagged",
    answer(async () => {
      for (let n = 0; n < 15; n++) await sql`SELECT nspname FROM pg_namespace WHERE oid = ${n}`;
    }),
  );
  app.get(
    "/twice",
    answer(async () => {
      for (let n = 0; n < 5; n++) await pool.query("SELECT $1::int", [1]);
    }),
  );
  return listen(app);
}

function serveHono() {
  const app = new Hono().onError((_error, context) => context.text("", 500));
  app.get("/authors/:name", async (context) => {
    await load("amtype");
    return context.text("");
  });
  app.get("/pay/:card", () => {
    throw new Error("the card is refused");
  });
  return listen(getRequestListener(app.fetch));
}

async function serveFastify() {
  const app = fastify();
  app.get("/reviews/:book", async () => (await load("xmin")) ?? "");
  app.get("/rate/:book", async () => {
    throw new Error("too many stars");
  });
  await app.ready();
  return listen(app.routing);
}

async function main() {
  const targets = [
    [
      await serveExpress(),
      `/shops/north/shelves/top /shops/north /guarded /counted/tea /order/kettle
      /late /missing /knex /knex-missing /tagged /twice`,
    ],
    [await serveHono(), "/authors/austen /pay/visa"],
    [await serveFastify(), "/reviews/emma /rate/emma"],
  ];
  for (const [port, paths] of targets)
    for (const path of paths.split(/\s+/)) await send(port, path);
  await Promise.all([pool.end(), knex.destroy(), sql.end()]);
}

main();
