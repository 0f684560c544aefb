import knex from "knex";
import { POSTGRES } from "../requests.mjs";

const db = knex({ client: "pg", connection: POSTGRES });

export const one = {
  select: (id) => db("book").where({ id }), // calls: 6 × SELECT
  count: (id) => db("book").count().where({ author_id: id }), // calls: 6 × SELECT
  insert: (row) => db("book").insert(row), // calls: 6 × INSERT
  update: (id) => db("book").where({ id }).update({ title: "secret" }), // calls: 6 × UPDATE
  delete: (id) => db("book").where({ id }).delete(), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => db("book").whereIn("id", ids), // calls: SELECT
  count: () => db("book").count().groupBy("author_id"), // calls: SELECT
  insert: (rows) => db("book").insert(rows), // calls: INSERT
  update: (ids) => db("book").whereIn("id", ids).update({ title: "secret" }), // calls: UPDATE
  delete: (ids) => db("book").whereIn("id", ids).delete(), // calls: DELETE
};
const read = (own) => own.raw("SELECT 1"); // calls: SELECT
export const others = {
  relation: () => db("book").leftJoin("author", "author.id", "author_id"), // calls: SELECT
  page: () => db("book").limit(50), // calls: SELECT
  transaction: () => db.transaction(read), // calls: BEGIN; COMMIT
};
