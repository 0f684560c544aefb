import postgres from "postgres";
import { inRequest, POSTGRES, print } from "../requests.mjs";

const sql = postgres({ ...POSTGRES, max: 1 });
const ask = (value) => sql`SELECT ${value}::text ${sql`AS same`}`; // calls: 3 × SELECT

await inRequest("/", async () => {
  print(await Promise.all(["secret", "secret", "other"].map(ask)));
  print((await sql.unsafe("SELECT 'secret' UNION SELECT 'b'")).count); // calls: SELECT
  await sql`SELECT * FROM absent`.catch(print); // calls: SELECT failed
  const read = (own) => own`SELECT 1`; // calls: SELECT
  print(await sql.begin(read)); // calls: BEGIN; COMMIT
  const cursor = sql`SELECT generate_series(1, 3)`.cursor(); // calls: SELECT
  for await (const rows of cursor) print(rows);
});
await sql.end();
