import { eq } from "drizzle-orm";
import { db, types } from "../../../database.js";

const find = ({ oid }) => db.select().from(types).where(eq(types.oid, oid)); // each

export default async function Shelf() {
  const rows = [];
  for (const row of await db.select().from(types).limit(20)) rows.push(await find(row));
  return <p>{`${rows.length} found`}</p>;
}
