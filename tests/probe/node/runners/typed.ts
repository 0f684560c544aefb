import postgres from "postgres";

// A compiler drops these lines, and so moves the others.
interface Row {
  id: number;
}

export async function listRows(): Promise<void> {
  const sql = postgres({ host: process.env.DATABASE_FOLDER, user: "test", database: "postgres" });
  for (const id of [1, 2, 3]) {
    await sql<Row[]>`SELECT ${id}::int AS id`; // calls: 3 × SELECT
  }
  await sql.end();
}
