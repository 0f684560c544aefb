import { Kysely, PostgresDialect } from "kysely";
import pg from "pg";
import { POSTGRES } from "../requests.mjs";

const db = new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool(POSTGRES) }) });
const books = db.selectFrom("book").selectAll();
const counts = db.selectFrom("book").select(db.fn.countAll().as("count"));
const change = db.updateTable("book").set({ title: "secret" });

export const one = {
  select: (id) => books.where("id", "=", id).executeTakeFirst(), // calls: 6 × SELECT
  count: (id) => counts.where("author_id", "=", id).execute(), // calls: 6 × SELECT
  insert: (row) => db.insertInto("book").values(row).execute(), // calls: 6 × INSERT
  update: (id) => change.where("id", "=", id).execute(), // calls: 6 × UPDATE
  delete: (id) => db.deleteFrom("book").where("id", "=", id).execute(), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => books.where("id", "in", ids).execute(), // calls: SELECT
  count: () => counts.groupBy("author_id").execute(), // calls: SELECT
  insert: (rows) => db.insertInto("book").values(rows).execute(), // calls: INSERT
  update: (ids) => change.where("id", "in", ids).execute(), // calls: UPDATE
  delete: (ids) => db.deleteFrom("book").where("id", "in", ids).execute(), // calls: DELETE
};
const read = (own) => own.selectFrom("book").selectAll().execute(); // calls: SELECT
export const others = {
  relation: () => books.leftJoin("author", "author.id", "author_id").execute(), // calls: SELECT
  page: () => books.limit(50).execute(), // calls: SELECT
  transaction: () => db.transaction().execute(read), // calls: BEGIN; COMMIT
};
