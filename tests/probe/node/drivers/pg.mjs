import { once } from "node:events";
import pg from "pg";
import { inRequest, POSTGRES, print } from "../requests.mjs";

const pool = new pg.Pool({ ...POSTGRES, max: 1 });
const ask = (value) => pool.query("SELECT $1::text AS same", [value]); // calls: 3 × SELECT

await inRequest("/", async () => {
  print((await Promise.all(["secret", "secret", "other"].map(ask))).map(({ rows }) => rows));
  print((await pool.query({ text: "SELECT 'secret' UNION SELECT 'b'" })).rowCount); // calls: SELECT
  await pool.query("SELECT * FROM absent").catch(print); // calls: SELECT failed
  const client = await pool.connect();
  await new Promise((resolve) => {
    const commit = () => client.query("COMMIT", resolve); // calls: COMMIT
    client.query("BEGIN", commit); // calls: BEGIN
  });
  await once(client.query(new pg.Query("SELECT 1; SELECT 2")), "end"); // calls: SELECT
  const value = { toPostgres: () => print("once") ?? "secret" };
  await client.query({ name: "named", text: "SELECT $1::text" }, [value]); // calls: SELECT
  client.release();
  const absent = new pg.Pool({ ...POSTGRES, database: "absent" });
  await absent.query("SELECT 1").catch(print); // calls: pg-pool.connect failed
});
await pool.end();
