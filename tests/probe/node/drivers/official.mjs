// Libraries that the official instrumentations trace.

import mongoose from "mongoose";
import { createClient } from "redis";
import { inRequest, print } from "../requests.mjs";

// Mongoose is not connected, so its query fails; it has a span and a line all the same.
const unbuffered = { bufferCommands: false, autoCreate: false, autoIndex: false };
const Book = mongoose.model("Book", new mongoose.Schema({ title: String }, unbuffered));
const cache = await createClient({ socket: { path: process.env.REDIS_SOCKET } }).connect();

await inRequest("/", async () => {
  print(await cache.set("secret key", "secret value")); // calls: redis-SET
  try {
    await Book.find({ title: "secret" }); // calls: find books failed
  } catch {}
});
await cache.close();
