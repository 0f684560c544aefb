// ORMs that run a query long after its line. No function here awaits its own query.

import { inRequest, POSTGRES } from "../requests.mjs";
import { resetTables } from "./tables.test.mjs";

const connect = async () => (await import("knex")).default({ client: "pg", connection: POSTGRES });

const ORMS = {
  async bookshelf() {
    const Book = (await import("bookshelf")).default(await connect()).model("Book", {
      tableName: "book",
    });
    const rename = (book) => book.save({ title: "new" }, { patch: true, autoRefresh: false }); // bookshelf writes
    return (id) => new Book({ id }).fetch().then(rename); // bookshelf reads
  },
  async objection() {
    const { Model } = await import("objection");
    Model.knex(await connect());
    class Book extends Model {
      static tableName = "book";
    }
    const rename = (book) => book.$query().patch({ title: "new" }); // objection writes
    return (id) => Book.query().findById(id).then(rename); // objection reads
  },
  async "mikro-orm"() {
    const { EntitySchema, MikroORM } = await import("@mikro-orm/postgresql");
    const properties = { id: { type: "number", primary: true }, title: { type: "string" } };
    const Book = new EntitySchema({ name: "Book", properties });
    const { host, user, database: dbName } = POSTGRES;
    const { em } = await MikroORM.init({ entities: [Book], host, user, dbName });
    const rename = ({ id }) => em.fork().nativeUpdate(Book, id, { title: "new" }); // mikro-orm writes
    return (id) => em.fork().findOne(Book, id).then(rename); // mikro-orm reads
  },
  async "pg-promise"() {
    const db = (await import("pg-promise")).default()(POSTGRES);
    const rename = ({ id }) => db.none("UPDATE book SET title = 'new' WHERE id = $1", id); // pg-promise writes
    return (id) => db.one("SELECT id FROM book WHERE id = $1", id).then(rename); // pg-promise reads
  },
};

await resetTables();
const work = await ORMS[process.argv[2]]();
await inRequest("/warm", () => work(9));
const ids = [1, 2, 3];
await Promise.all(ids.map((id) => inRequest(`/${id}`, () => Promise.all(ids.map(work)))));
process.exit();
