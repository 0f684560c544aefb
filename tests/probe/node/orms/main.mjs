// Does each kind of work in a loop, and then as the advice says. It prints what both have done.
//
// An ORM's file has `one`, the work for one row, and `all`, that for all rows. Few of them await
// their query, so no stack leads back from the driver.

import { inRequest, print } from "../requests.mjs";
import { readTables, resetTables } from "./tables.test.mjs";

await resetTables();
const { all, one, others } = await import(`./${process.argv[2]}.mjs`);
const ids = [1, 2, 3, 4, 5, 6];
const rows = ids.map((id) => ({ id: 100 + id, title: "secret", author_id: id }));
const describe = (row) => row.title ?? Number(row._count ?? row.count ?? row);
const outcomes = {};

for (const kind of Object.keys(one)) {
  const items = kind === "insert" ? rows : ids;
  const loop = async () => {
    const results = [];
    for (const item of items) results.push(await one[kind](item));
    return results;
  };
  for (const [name, action] of Object.entries({ loop, fixed: () => all[kind](items) })) {
    await resetTables();
    const results = await inRequest(`/${name}/${kind}`, action);
    const isRead = kind === "select" || kind === "count";
    outcomes[name] ??= {};
    outcomes[name][kind] = isRead ? results.flat().map(describe).sort() : await readTables();
  }
}
await resetTables();
for (const [name, action] of Object.entries(others)) {
  outcomes[name] = (await inRequest(`/${name}`, action))?.length;
}
print(outcomes);
process.exit();
