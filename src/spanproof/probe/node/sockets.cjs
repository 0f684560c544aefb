// Notices the traffic of a database that no hook records, whatever its driver is.
//
// The first bytes that a client writes show its protocol; those of a TLS socket are seen before
// they are encrypted. By its first query, a hook must have claimed the socket.
// The patterns are those of the messages that the usual Node client of each protocol sends.

const net = require("node:net");
const { explainUntraced } = require("./official/instrumentations.cjs");
const { reportUnseen } = require("./spool.cjs");
const { wrap } = require("./wrapping.cjs");

const N_BYTES = 32;

// The patterns are for bytes in hexadecimal. `official` names the instrumentations of a protocol.
const PROTOCOLS = [
  // Version 3 after the length; then the messages Query, Parse or Bind.
  { name: "PostgreSQL", start: /^0000.{4}000300/, query: /^(51|50|42)/ },
  // The packet 1, or 2 under TLS, with its filler; then COM_QUERY or COM_STMT_PREPARE.
  { name: "MySQL", start: /^.{4}000[12].{18}0{38}/, query: /^.{6}00(03|16)/, official: ["mysql"] },
  { name: "Redis", start: /^2a(3\d)+0d0a24/, official: ["redis", "ioredis"] }, // "*2\r\n$"
  { name: "MongoDB", start: /^.{16}0{8}d[4d]070000/, official: ["mongodb"] }, // OP_QUERY, OP_MSG
  { name: "SQL Server", start: /^120100..0000..0000/, official: ["tedious"] }, // PRELOGIN
  { name: "Cassandra", start: /^(0[345]|4[12]).{6}0[15]0000/, official: ["cassandra-driver"] },
  { name: "an AMQP broker", start: /^414d5150/, official: ["amqplib"] },
  { name: "Kafka", start: /^000000..0012000/, official: ["kafkajs"] }, // ApiVersions
];

const watched = new WeakMap(); // a socket that has written: its protocol, or null once it is judged
/** How many calls are open by drivers that do not show their sockets, by protocol. */
const expected = { PostgreSQL: 0 };

/** A hook records the queries on this socket. */
function claim(socket) {
  if (socket instanceof net.Socket) watched.set(socket, null);
}

function readStart(chunks) {
  const cut = (chunk) =>
    typeof chunk === "string" ? Buffer.from(chunk.slice(0, N_BYTES)) : chunk.subarray(0, N_BYTES);
  return Buffer.concat(chunks.slice(0, N_BYTES).map(cut)).toString("hex", 0, N_BYTES);
}

function inspect(socket, chunks) {
  const bytes = readStart(chunks);
  const protocol = watched.get(socket) ?? PROTOCOLS.find(({ start }) => start.test(bytes));
  const isLoggingIn = protocol?.query && !protocol.query.test(bytes);
  watched.set(socket, isLoggingIn ? protocol : null);
  if (!protocol || isLoggingIn || expected[protocol.name] > 0) return;
  const reason = explainUntraced(protocol.official ?? []);
  if (reason) reportUnseen(`a Node process calls ${protocol.name}, which is not traced: ${reason}`);
}

function watchSockets() {
  wrap(net.Socket.prototype, "_writeGeneric", (socket, [hasSeveral, data]) => {
    if (watched.get(socket) === null || socket.server || socket._isStdio) return;
    inspect(socket, hasSeveral ? data.map(({ chunk }) => chunk) : [data]);
  });
}

module.exports = { claim, expected, watchSockets };
