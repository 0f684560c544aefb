const shop = require("./shop.cjs");

const test = globalThis.test ?? require("node:test");
const ids = [1, 2, 3, 4, 5, 6];

test("the shop", async () => {
  for (const id of ids) await shop.pool.query("SELECT $1::int AS own", [id]);
  for (const id of ids) await shop.findBook(id);
  for (const id of ids) await shop.findLater(id);
  await Promise.all(ids.map(shop.findLater));
  for (const some of [ids, ids]) await shop.listBooks(some);
  await shop.listAtOnce(ids);
  await new Promise((done) => shop.listInTurn(ids, done));
  await shop.pool.end();
}, 60_000);
