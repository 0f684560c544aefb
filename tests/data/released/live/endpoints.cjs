// Bugs below a catch-all route, in tRPC's procedures, and in the jobs of pg-boss.

const { once } = require("node:events");
const { initTRPC } = require("@trpc/server");
const { createExpressMiddleware } = require("@trpc/server/adapters/express");
const express = require("express");
const { PgBoss } = require("pg-boss");
const { load, send } = require("./plain.cjs");

const t = initTRPC.create();
const router = t.router({
  count: t.procedure.query(() => 1),
  shelf: t.procedure.query(() => load("covers")),
  alone: t.procedure.query(() => Promise.reject(new Error("no kettle is left"))),
  batched: t.procedure.query(() => Promise.reject(new Error("no cup is left"))),
});

async function main() {
  const server = express()
    .use("/trpc", createExpressMiddleware({ router }))
    .get("/api/*rest", async ({ path }, response) => {
      if (path === "/api/crash") throw new Error("no spoon is left");
      response.json(await load("prices"));
    })
    .use((_error, _request, response, _next) => response.sendStatus(500))
    .listen(0, "127.0.0.1");
  await once(server.unref(), "listening");
  const batches = ["/trpc/shelf,count?batch=1", "/trpc/count,batched?batch=1"];
  for (const path of ["/api/books/7", "/api/crash", "/trpc/alone", ...batches])
    await send(server.address().port, path);

  const { DATABASE_FOLDER: host, DATABASE: database } = process.env;
  const boss = await new PgBoss({ host, database, user: "test" }).start();
  await boss.createQueue("mail", { retryLimit: 0 });
  await boss.send("mail");
  await boss.work("mail", async function sendMail() {
    await load("addresses");
    boss.stop();
    throw new Error("no stamp is left");
  });
}

main();
