import { count, eq, inArray, relations } from "drizzle-orm";
import { integer, pgTable, text } from "drizzle-orm/pg-core";
import { drizzle } from "drizzle-orm/postgres-js";
import postgres from "postgres";
import { POSTGRES } from "../requests.mjs";

const author = pgTable("author", { id: integer("id") });
const book = pgTable("book", {
  id: integer("id"),
  title: text("title"),
  author_id: integer("author_id"),
});
const keys = { fields: [book.author_id], references: [author.id] };
const written = relations(book, ({ one }) => ({ author: one(author, keys) }));
const db = drizzle(postgres(POSTGRES), { schema: { author, book, written } });

export const one = {
  select: (id) => db.select().from(book).where(eq(book.id, id)), // calls: 6 × SELECT
  count: (id) => db.select({ count: count() }).from(book).where(eq(book.author_id, id)), // calls: 6 × SELECT
  insert: (row) => db.insert(book).values(row), // calls: 6 × INSERT
  update: (id) => db.update(book).set({ title: "secret" }).where(eq(book.id, id)), // calls: 6 × UPDATE
  delete: (id) => db.delete(book).where(eq(book.id, id)), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => db.select().from(book).where(inArray(book.id, ids)), // calls: SELECT
  count: () => db.select({ count: count() }).from(book).groupBy(book.author_id), // calls: SELECT
  insert: (rows) => db.insert(book).values(rows), // calls: INSERT
  update: (ids) => db.update(book).set({ title: "secret" }).where(inArray(book.id, ids)), // calls: UPDATE
  delete: (ids) => db.delete(book).where(inArray(book.id, ids)), // calls: DELETE
};
const read = (own) => own.query.book.findMany({ limit: 50 }); // calls: SELECT
export const others = {
  relation: () => db.query.book.findMany({ with: { author: true } }), // calls: SELECT
  page: () => db.select().from(book).limit(50).execute(), // calls: SELECT
  transaction: () => db.transaction(read), // calls: BEGIN; COMMIT
  join: () => db.select().from(book).leftJoin(author, eq(author.id, book.author_id)), // calls: SELECT
};
