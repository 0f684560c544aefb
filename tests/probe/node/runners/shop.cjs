const { Pool } = require("pg");

const pool = new Pool({ host: process.env.DATABASE_FOLDER, user: "test", database: "postgres" });

function findBook(id) {
  return pool.query("SELECT $1::int AS book", [id]); // book
}

async function listBooks(ids) {
  await pool.query("SELECT 1 AS shelf"); // shelf
  for (const id of ids) {
    await findBook(id);
  }
}

function listAtOnce(ids) {
  return Promise.all(ids.map(findBook));
}

async function findLater(id) {
  await new Promise((resolve) => process.nextTick(resolve));
  await findBook(id);
}

function listInTurn([id, ...others], done) {
  if (!id) return done();
  pool.query("SELECT $1::int AS book", [id], () => listInTurn(others, done)); // turn
}

module.exports = { findBook, findLater, listAtOnce, listBooks, listInTurn, pool };
