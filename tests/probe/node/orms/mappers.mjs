// ORMs on top of Knex or Kysely: each kind of work in a loop, and then as the advice says.

import { inRequest, POSTGRES, print } from "../requests.mjs";
import { readTables, resetTables } from "./tables.test.mjs";

const config = { client: "pg", connection: POSTGRES };
const connect = async () => (await import("knex")).default(config);
const ids = [1, 2, 3, 4, 5, 6];
const rows = ids.map((id) => ({ id: 100 + id, title: "new", author_id: id }));
const title = { title: "new" };

// Each returns, by kind, the work for one item and the ways to do it for all. Reads give ids.
const ORMS = {
  async objection() {
    const { Model } = await import("objection");
    Model.knex(await connect());
    class Author extends Model {
      static tableName = "author";
    }
    class Book extends Model {
      static tableName = "book";
      static relationMappings = {
        author: {
          relation: Model.BelongsToOneRelation,
          modelClass: Author,
          join: { from: "book.author_id", to: "author.id" },
        },
      };
    }
    const chosen = () => Book.query().whereIn("id", ids);
    return {
      select: [
        async (id) => (await Book.relatedQuery("author").for(id))[0].id,
        async () => (await chosen().withGraphFetched("author")).map((book) => book.author.id),
      ],
      update: [
        async (id) => await Book.query().patch(title).where({ id }),
        async () => await chosen().patch(title),
      ],
      delete: [
        async (id) => await Book.query().deleteById(id),
        async () => await chosen().delete(),
      ],
    };
  },
  async bookshelf() {
    const shelf = (await import("bookshelf")).default(await connect());
    const Author = shelf.model("Author", { tableName: "author" });
    const Book = shelf.model("Book", {
      tableName: "book",
      author() {
        return this.belongsTo(Author);
      },
    });
    const chosen = () => Book.where("id", "in", ids);
    return {
      select: [
        async (id) => (await new Book({ id }).fetch()).get("author_id"),
        async () =>
          (await chosen().fetchAll({ withRelated: ["author"] })).map((b) => b.related("author").id),
      ],
    };
  },
  async lucid() {
    const { Database } = await import("@adonisjs/lucid/database");
    const { Adapter, BaseModel, belongsTo, column } = await import("@adonisjs/lucid/orm");
    const quiet = { trace() {}, warn() {}, emit() {}, hasListeners: () => false };
    const db = new Database({ connection: "pg", connections: { pg: config } }, quiet, quiet);
    BaseModel.useAdapter(new Adapter(db));
    class Author extends BaseModel {
      static table = "author";
    }
    class Book extends BaseModel {
      static table = "book";
    }
    for (const { prototype } of [Author, Book]) column({ isPrimary: true })(prototype, "id");
    column()(Book.prototype, "authorId");
    belongsTo(() => Author)(Book.prototype, "author");
    const chosen = () => Book.query().whereIn("id", ids);
    return {
      select: [
        async (id) => (await Book.find(id)).authorId,
        async () => (await chosen().preload("author")).map((book) => book.author.id),
      ],
      insert: [
        async (id) => await db.table("book").insert(rows[id - 1]),
        async () => await db.table("book").multiInsert(rows),
      ],
      update: [
        async (id) => await Book.query().where({ id }).update(title),
        async () => await chosen().update(title),
      ],
      delete: [
        async (id) => await Book.query().where({ id }).delete(),
        async () => await chosen().delete(),
      ],
    };
  },
  async "mikro-orm"() {
    const { EntitySchema, MikroORM } = await import("@mikro-orm/postgresql");
    const id = { type: "number", primary: true };
    const Author = new EntitySchema({ name: "Author", properties: { id } });
    const author = { kind: "m:1", entity: () => Author };
    const properties = { id, title: { type: "string" }, author };
    const Book = new EntitySchema({ name: "Book", properties });
    const { host, user, database: dbName } = POSTGRES;
    const orm = await MikroORM.init({ entities: [Author, Book], host, user, dbName });
    const em = () => orm.em.fork();
    const chosen = { id: { $in: ids } };
    const books = rows.map(({ author_id, ...row }) => ({ ...row, author: author_id }));
    return {
      select: [
        async (id) => (await em().findOne(Book, id)).author.id,
        async () =>
          (await em().find(Book, chosen, { populate: ["author"] })).map((b) => b.author.id),
      ],
      insert: [
        async (id) => await em().insert(Book, books[id - 1]),
        async () => await em().insertMany(Book, books),
      ],
      update: [
        async (id) => await em().nativeUpdate(Book, id, title),
        async () => await em().nativeUpdate(Book, chosen, title),
      ],
      delete: [
        async (id) => await em().nativeDelete(Book, id),
        async () => await em().nativeDelete(Book, chosen),
      ],
    };
  },
};

await resetTables();
const outcomes = { loop: {}, fixed: {} };
for (const [kind, [one, fixed]] of Object.entries(await ORMS[process.argv[2]]())) {
  const loop = async () => {
    const results = [];
    for (const id of ids) results.push(await one(id));
    return results;
  };
  for (const [name, action] of Object.entries({ loop, fixed })) {
    await resetTables();
    const results = await inRequest(`/${name}/${kind}`, action);
    outcomes[name][kind] = kind === "select" ? results.sort() : await readTables();
  }
}
print(outcomes);
process.exit();
