// Runs a function within a request, and says where the databases are.

import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";

export const POSTGRES = {
  host: process.env.DATABASE_FOLDER,
  user: "test",
  database: process.env.DATABASE,
};
export const MYSQL = { socketPath: process.env.MYSQL_SOCKET, user: "test" };

/** The client is a plain socket, which has no span. */
export async function inRequest(path, action) {
  let outcome;
  const server = createServer((_, response) => {
    outcome = Promise.resolve()
      .then(action)
      .finally(() => response.end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const socket = connect(server.address().port, "127.0.0.1").resume();
  socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
  await once(socket, "close");
  server.close();
  return outcome;
}

export function print(value) {
  console.log(JSON.stringify(value instanceof Error ? [value.code, value.message] : value));
}
