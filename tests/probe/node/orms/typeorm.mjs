import { DataSource, EntitySchema, In } from "typeorm";
import { POSTGRES } from "../requests.mjs";

const id = { type: Number, primary: true };
const Author = new EntitySchema({ name: "author", columns: { id } });
const Book = new EntitySchema({
  name: "book",
  columns: { id, title: { type: String }, author_id: { type: Number } },
  relations: {
    author: { type: "many-to-one", target: "author", joinColumn: { name: "author_id" } },
  },
});
const db = new DataSource({
  type: "postgres",
  ...POSTGRES,
  username: "test",
  entities: [Author, Book],
});
const books = (await db.initialize()).getRepository(Book);

export const one = {
  select: (id) => books.findOneBy({ id }), // calls: 6 × SELECT
  count: (id) => books.countBy({ author_id: id }), // calls: 6 × SELECT
  insert: (row) => books.insert(row), // calls: 6 × INSERT
  update: (id) => books.update(id, { title: "secret" }), // calls: 6 × UPDATE
  delete: (id) => books.delete(id), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => books.findBy({ id: In(ids) }), // calls: SELECT
  count: () => books.createQueryBuilder().select("count(*)").groupBy("author_id").getRawMany(), // calls: SELECT
  insert: (rows) => books.insert(rows), // calls: INSERT
  update: (ids) => books.update({ id: In(ids) }, { title: "secret" }), // calls: UPDATE
  delete: (ids) => books.delete({ id: In(ids) }), // calls: DELETE
};
const read = (own) => own.query("SELECT 1"); // calls: SELECT
export const others = {
  relation: () => books.find({ relations: { author: true } }), // calls: SELECT
  page: () => books.find({ take: 50 }), // calls: SELECT
  transaction: () => db.transaction(read), // calls: START; COMMIT
  save: () => books.save({ id: 1, title: "secret" }), // calls: SELECT; START; UPDATE; COMMIT
};
