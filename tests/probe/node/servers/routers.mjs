// Routes that hide several endpoints, and routers that run within another server.

import { initTRPC, TRPCError } from "@trpc/server";
import { createExpressMiddleware } from "@trpc/server/adapters/express";
import express from "express";
import { createRequestHandler } from "react-router";

class SoldOut extends Error {}
const fail = (error) => t.procedure.query(() => Promise.reject(error));
const t = initTRPC.create({
  errorFormatter: ({ shape, error }) =>
    error.cause instanceof SoldOut ? { ...shape, data: { httpStatus: 409 } } : shape,
});
const router = t.router({
  count: t.procedure.query(() => 1),
  book: t.router({ title: t.procedure.query(({ input }) => input.title) }), // throws
  missing: fail(new TRPCError({ code: "NOT_FOUND" })),
  sold: fail(new SoldOut()),
});

const module = { loader: () => new Response("ok") };
const routes = [
  { id: "root", path: "" },
  { id: "shelf", parentId: "root", path: "shelves/:shelf" },
  { id: "layout", parentId: "shelf" },
  { id: "book", parentId: "layout", path: "books/:book" },
];
const render = createRequestHandler({
  routes: Object.fromEntries(routes.map((route) => [route.id, { ...route, module }])),
  entry: { module: { handleError() {} } },
  future: {},
  routeDiscovery: { mode: "initial", manifestPath: "/__manifest" },
  ssr: true,
});

const rest = express.application.del ? "*" : "*rest"; // Express 4 has no names for wildcards
const server = express()
  .use("/rpc", createExpressMiddleware({ router }))
  .all(`/api/${rest}`, (_, response) => response.json({}))
  .get(`/help/${rest}`, (_, response) => response.send("<p>"))
  .get(`/raw-help/${rest}`, (_, one) => one.writeHead(200, { "Content-Type": "text/html" }).end())
  .get(`/${rest}`, async ({ url }, response) =>
    response.sendStatus((await render(new Request(`http://shop${url}`))).status),
  )
  .listen(0, "127.0.0.1", () => console.log(server.address().port));
