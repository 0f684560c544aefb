import { DataTypes, Sequelize } from "sequelize";
import { POSTGRES } from "../requests.mjs";

const define = { freezeTableName: true, timestamps: false };
const db = new Sequelize({
  ...POSTGRES,
  username: "test",
  dialect: "postgres",
  logging: false,
  define,
});
const Author = db.define("author", {});
const Book = db.define("book", { title: DataTypes.STRING });
Book.belongsTo(Author, { foreignKey: "author_id" });

export const one = {
  select: (id) => Book.findByPk(id), // calls: 6 × SELECT
  count: (id) => Book.count({ where: { author_id: id } }), // calls: 6 × SELECT
  insert: (row) => Book.create(row), // calls: 6 × INSERT
  update: (id) => Book.update({ title: "secret" }, { where: { id } }), // calls: 6 × UPDATE
  delete: (id) => Book.destroy({ where: { id } }), // calls: 6 × DELETE
};
export const all = {
  select: (ids) => Book.findAll({ where: { id: ids } }), // calls: SELECT
  count: () => Book.count({ group: "author_id" }), // calls: SELECT
  insert: (rows) => Book.bulkCreate(rows), // calls: INSERT
  update: (ids) => Book.update({ title: "secret" }, { where: { id: ids } }), // calls: UPDATE
  delete: (ids) => Book.destroy({ where: { id: ids } }), // calls: DELETE
};
const read = (own) => db.query("SELECT 1", { transaction: own }); // calls: SELECT
export const others = {
  relation: () => Book.findAll({ include: Author }), // calls: SELECT
  page: () => Book.findAll({ limit: 50 }), // calls: SELECT
  transaction: () => db.transaction(read), // calls: START; COMMIT
  schema: async () => await db.sync(),
};
