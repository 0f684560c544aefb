import { integer, pgTable } from "drizzle-orm/pg-core";
import { drizzle } from "drizzle-orm/postgres-js";
import postgres from "postgres";

export const types = pgTable("pg_type", { oid: integer("oid") });
export const db = drizzle(
  postgres({ host: process.env.DATABASE_FOLDER, user: "test", database: "postgres" }),
);
