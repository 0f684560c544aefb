import { PrismaPg } from "@prisma/adapter-pg";
import { POSTGRES } from "../requests.mjs";
import client from "./generated/index.js";

const db = new client.PrismaClient({ adapter: new PrismaPg(POSTGRES) });

export const one = {
  select: (id) => db.book.findUnique({ where: { id } }), // calls: 6 × SELECT
  count: (id) => db.book.count({ where: { author_id: id } }), // calls: 6 × SELECT
  insert: (row) => db.book.create({ data: row }), // calls: 6 × INSERT
  update: (id) => db.book.update({ where: { id }, data: { title: "secret" } }), // calls: 6 × UPDATE
  delete: (id) => db.book.delete({ where: { id } }), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => db.book.findMany({ where: { id: { in: ids } } }), // calls: SELECT
  count: () => db.book.groupBy({ by: "author_id", _count: true }), // calls: SELECT
  insert: (rows) => db.book.createMany({ data: rows }), // calls: INSERT
  update: (ids) => db.book.updateMany({ where: { id: { in: ids } }, data: { title: "secret" } }), // calls: UPDATE
  delete: (ids) => db.book.deleteMany({ where: { id: { in: ids } } }), // calls: DELETE
};
const read = (own) => own.$queryRaw`SELECT 1`; // calls: SELECT
export const others = {
  relation: () => db.book.findMany({ include: { author: true } }), // calls: 2 × SELECT
  page: () => db.book.findMany({ take: 50 }), // calls: SELECT
  transaction: () => db.$transaction(read), // calls: BEGIN; COMMIT
  batches: () =>
    Promise.all([
      db.book.findUnique({ where: { id: 1 } }), // calls: SELECT
      ...[1, 2].map((id) => db.author.findUnique({ where: { id } })), // calls: SELECT
    ]),
};
