// A page with an N+1 query. It needs Node 22.13 or later, and no packages.

import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";

const database = new DatabaseSync(":memory:");
database.exec(`
  CREATE TABLE author AS
    WITH RECURSIVE n(id) AS (SELECT 1 UNION SELECT id + 1 FROM n WHERE id < 20)
    SELECT id, 'Author ' || id AS name FROM n;
  CREATE TABLE book AS SELECT 'Book ' || id AS title, id AS author_id FROM author`);

function listBooks() {
  const books = database.prepare("SELECT * FROM book").all();
  for (const book of books) {
    book.name = database.prepare("SELECT name FROM author WHERE id = ?").get(book.author_id).name;
  }
  return books;
}

createServer(({ url }, response) => {
  if (url === "/books") response.end(JSON.stringify(listBooks()));
  else response.writeHead(404).end();
}).listen(process.env.PORT ?? 8000, "127.0.0.1");
