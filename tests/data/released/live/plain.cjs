// Bugs in a server and a script that use no package. Each route gets a request.

const { once } = require("node:events");
const http = require("node:http");
const net = require("node:net");

async function listen(handler) {
  const server = http.createServer(handler).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return server.address().port;
}

/** Without an HTTP client, whose calls would be traced too. */
function send(port, target, body = "") {
  const headers = `Host: shop\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
  const socket = net.connect(port, "127.0.0.1").resume();
  socket.write(`${body ? "POST" : "GET"} ${target} HTTP/1.0\r\n${headers}\r\n\r\n${body}`);
  return once(socket, "close");
}

const stock = listen((_request, response) => response.end());

async function load(kind) {
  const url = `http://127.0.0.1:${await stock}/${kind}`;
  for (let n = 0; n < 15; n++) await (await fetch(`${url}/${n}`)).text();
}

async function handle({ url }, response) {
  if (url === "/books/7") await load("prices");
  if (url === "/graphql") await load("authors");
  if (url === "/broken") response.statusCode = 500;
  response.end();
}

async function main() {
  const port = await listen(handle);
  await send(port, "/books/7");
  await send(port, "/broken");
  await send(port, "/graphql", JSON.stringify({ query: "query Shelf { books { id } }" }));
  await load("imports");
}

module.exports = { listen, load, send };
if (require.main === module) main();
