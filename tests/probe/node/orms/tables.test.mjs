// By its name this is test code, whose own queries are not recorded.

import pg from "pg";
import { POSTGRES } from "../requests.mjs";

const pool = new pg.Pool(POSTGRES);

export function resetTables() {
  return pool.query(`
    CREATE TABLE IF NOT EXISTS author (id int PRIMARY KEY);
    CREATE TABLE IF NOT EXISTS book (id int PRIMARY KEY, title text, author_id int);
    TRUNCATE author, book;
    INSERT INTO author SELECT generate_series(1, 6);
    INSERT INTO book SELECT n, 'Book ' || n, n % 6 + 1 FROM generate_series(1, 63) n`);
}

export async function readTables() {
  return (await pool.query("SELECT * FROM book ORDER BY id")).rows;
}
