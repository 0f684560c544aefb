// Each route keeps its request busy in one way. The amounts are of processor time.

const { execFileSync } = require("node:child_process");
const { pbkdf2, pbkdf2Sync } = require("node:crypto");
const { createServer } = require("node:http");
const { promisify } = require("node:util");

function spin(ms) {
  // Linux only estimates the two parts, so either alone can stand still for a long time.
  const sum = ({ user, system }) => user + system;
  for (const start = process.cpuUsage(); sum(process.cpuUsage(start)) < ms * 1000; ); // loop
}
const KEY = ["word", "salt", 1_000_000, 16, "sha512"];
const ROUTES = {
  "/thread": () => promisify(pbkdf2)(...KEY),
  "/loop": () => spin(600),
  "/native": () => pbkdf2Sync(...KEY), // native
  "/child": () => execFileSync(process.execPath, ["-e", `(${spin})(400)`], { env: {} }), // child
  "/import": () => require("./slow.cjs"),
  "/steps": async () => {
    for (let step = 0; step < 100; step++) await promisify(setImmediate)(spin(4));
  },
};
exports.spin = spin;

const server = createServer(async ({ url }, response) => {
  if (url === "/exit") process.exit(spin(300));
  await ROUTES[url]();
  response.end();
});
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
