import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import postgres from "@prisma/orm-postgres/runtime";
import pg from "pg";
import { inRequest, POSTGRES, print } from "../requests.mjs";
import { resetTables } from "./tables.test.mjs";

const requiredCapabilities = [...postgres15, ...postgresDriver];
const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => ({
  models: {
    Book: model("Book", { fields: { id: field.column(type.Int()).id() } }).sql({ table: "book" }),
  },
}));
const { Book } = postgres({ contract, pg: new pg.Pool(POSTGRES) }).orm.public;

await resetTables();
await Book.first(); // it checks the schema
print(await inRequest("/", () => Book.all())); // calls: SELECT
print(await inRequest("/", () => Book.first({ id: 1 }))); // calls: SELECT
print(await inRequest("/", () => Book.create({ id: 100 }))); // calls: INSERT
process.exit();
