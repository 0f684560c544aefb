import mysql from "mysql2";
import { inRequest, MYSQL, print } from "../requests.mjs";

const plain = mysql.createPool({ ...MYSQL, connectionLimit: 1 });
const pool = plain.promise();
const ask = (value) => pool.execute("SELECT ? AS same", [value]); // calls: 3 × SELECT

await inRequest("/", async () => {
  print((await Promise.all(["secret", "secret", "other"].map(ask))).map(([rows]) => rows));
  print((await pool.query('SELECT ? UNION SELECT "secret 2"', ["secret"]))[0]); // calls: SELECT
  await pool.query("SELECT * FROM absent").catch(print); // calls: SELECT failed
  await pool.execute("SELECT * FROM absent").catch(print); // calls: SELECT failed
  const connection = await pool.getConnection();
  await connection.beginTransaction(); // calls: START
  const statement = await connection.prepare("SELECT ? AS prepared");
  print((await statement.execute(["secret"]))[0]); // calls: SELECT
  await connection.commit(); // calls: COMMIT
  connection.release();
  await new Promise((resolve) => {
    const stream = () => plain.query("SELECT 2").on("result", print).on("end", resolve); // calls: SELECT
    plain.query("SELECT 1", stream); // calls: SELECT
  });
});
await pool.end();
