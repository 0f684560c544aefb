// The same two routes in each framework. One reads its body first, and the other throws.

import { once } from "node:events";
import pg from "pg";
import { POSTGRES } from "../requests.mjs";

const pool = new pg.Pool(POSTGRES);
const read = async () => (await pool.query("SELECT 1 AS one")).rows; // calls: 2 × SELECT
const fail = () => {
  throw new RangeError("no such book");
};
const load = async (name) => (await import(name)).default;

const SERVERS = {
  async express() {
    const express = await load("express");
    const books = express
      .Router()
      .post("/books/:id", async (_, response) => response.json(await read()));
    const shops = express.Router().use("/:shop", books);
    return express()
      .use(express.json())
      .use("/shops", shops)
      .get("/broken", fail)
      .listen(0, "127.0.0.1");
  },
  async fastify() {
    const app = (await load("fastify"))().get("/broken", fail);
    app.register(async (shop) => void shop.post("/books/:id", read), { prefix: "/shops/:shop" });
    await app.listen({ port: 0, host: "127.0.0.1" });
    return app.server;
  },
  async hono() {
    const [{ Hono }, { serve }] = [await import("hono"), await import("@hono/node-server")];
    const books = new Hono().post(
      "/books/:id",
      async (c) => (await c.req.json()) && c.json(await read()),
    );
    const app = new Hono().use("*", (_, next) => next());
    app.route("/shops/:shop", books).get("/broken", fail);
    return serve({ fetch: app.fetch, port: 0, hostname: "127.0.0.1" });
  },
  async nest() {
    const { Controller, Get, Module, Post } = await import("@nestjs/common");
    const { NestFactory } = await import("@nestjs/core");
    class Books {}
    class Shop {}
    Object.assign(Books.prototype, { read, fail });
    Post("shops/:shop/books/:id")(Books.prototype, "read", { value: read });
    Get("broken")(Books.prototype, "fail", { value: fail });
    Controller()(Books);
    Module({ controllers: [Books] })(Shop);
    return (await NestFactory.create(Shop, { logger: false })).listen(0, "127.0.0.1");
  },
  async koa() {
    const [Koa, Router] = [await load("koa"), await load("@koa/router")];
    const router = new Router()
      .get("/broken", fail)
      .post("/shops/:shop/books/:id", async (context) => {
        context.body = await read();
      });
    return new Koa().use(router.routes()).listen(0, "127.0.0.1");
  },
};

const server = await SERVERS[process.argv[2]]();
if (!server.listening) await once(server, "listening");
console.log(server.address().port);
