// Many requests at once share small pools. Each names itself in its statements, and checks that it
// has kept its own context and got its own answers.

import { AsyncLocalStorage } from "node:async_hooks";
import { sql as fragment } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import mysql from "mysql2/promise";
import pg from "pg";
import postgres from "postgres";
import { inRequest, MYSQL, POSTGRES, print } from "../requests.mjs";

const pool = new pg.Pool({ ...POSTGRES, max: 2 });
const sql = postgres({ ...POSTGRES, max: 2 });
const other = mysql.createPool({ ...MYSQL, connectionLimit: 2 });
const builder = knex({ client: "pg", connection: POSTGRES, pool: { min: 0, max: 2 } });
const orm = drizzle(pool);
const WAYS = [
  async (text) => (await pool.query(text)).rows, // way 0
  (text) => new Promise((done) => pool.query(text, (error, one) => done(error?.code ?? one.rows))),
  (text) => sql.unsafe(text),
  async (text) => (await other.query(text))[0],
  async (text) => (await other.execute(text))[0],
  async (text) => (await builder.raw(text)).rows,
  async (text) => (await orm.transaction((own) => own.execute(fragment.raw(text)))).rows,
];
const own = new AsyncLocalStorage();

async function answer(number) {
  let seed = number + 1;
  const choose = (n) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % n;
  };
  const ask = async () => {
    const way = choose(WAYS.length);
    const text = `SELECT ${choose(9) ? choose(1000) : "absent"} AS request${number}_way${way}`;
    return [await WAYS[way](text).catch((error) => error.message), own.getStore()];
  };
  const answers = [];
  for (let round = 0; round < 5; round++)
    answers.push(await ask(), await Promise.all([ask(), ask(), ask()]));
  return answers;
}

const send = (_, number) => inRequest(`/${number}`, () => own.run(number, answer, number));
print(await Promise.all(Array.from({ length: 100 }, send)));
await Promise.all([pool.end(), sql.end(), other.end(), builder.destroy()]);
