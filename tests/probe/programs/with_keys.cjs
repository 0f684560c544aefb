// Uses the keys in $KEYS wherever a span can get one. It leaves the probe's lines in `spooled`.

const { once } = require("node:events");
const fs = require("node:fs");
const http = require("node:http");

const keys = JSON.parse(process.env.KEYS);
const spool = process.env.SPANPROOF_SPOOL;

const server = http.createServer(async (request, response) => {
  if (request.url.startsWith("/reset")) {
    for (let n = 0; n < 12; n++) {
      await ask(`/hooks/${n}/${keys.path}?appid=${keys.query}&q=Oslo`);
    }
    const signal = AbortSignal.timeout(60_000);
    const call = http.get({ host: "127.0.0.1", port: server.address().port, path: "/a", signal });
    call.destroy(new Error(`Invalid key ${keys.message}`));
    await once(call, "error");
  }
  response.end();
});

async function ask(path) {
  await (await fetch(`http://127.0.0.1:${server.address().port}${path}`)).text();
}

function readSpool() {
  const files = fs.readdirSync(spool, { withFileTypes: true }).filter((file) => file.isFile());
  try {
    return Buffer.concat(files.map(({ name }) => fs.readFileSync(`${spool}/${name}`)));
  } catch (error) {
    if (error.code !== "ENOENT") throw error;
    return readSpool(); // `dev` has just renamed one
  }
}

server.listen(0, "127.0.0.1", async () => {
  await ask(`/reset/${keys["own path"]}?state=${keys["own query"]}`);
  fs.writeFileSync("spooled", readSpool());
  server.close().closeAllConnections();
});
