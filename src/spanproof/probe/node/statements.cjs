// Keeps a query's values out of its span: literals are masked, and only a keyed hash is left.

const { createHash, hash, randomBytes } = require("node:crypto");
const { isDate, isProxy, isUint8Array } = require("node:util").types;
const { LITERAL, listSources } = require("./placeholders.cjs");
const { isObject } = require("./wrapping.cjs");

const TEXT_MAX = 16_000;
const DEPTH_MAX = 4;
const N_REMEMBERED_MAX = 1000;
const SHORT_MAX = 100;
const KEY = randomBytes(16).toString("hex"); // it never leaves the process, so no value is guessed
const digest = hash ?? ((name, data) => createHash(name).update(data).digest("hex")); // before 20.12
const hashes = new Map(); // of short values, since a developer repeats requests
const { getTime } = Date.prototype;

const COMMENT = /--.*|\/\*[\s\S]*?(?:\*\/|$)/.source;
const SIZE = /(?:LIMIT|OFFSET|TOP|FIRST|NEXT)\s+\d+(?:,\s*\d+)?/.source;
const NAME = /`[^`]*`|[\p{L}_$@:?][\p{L}\d_$]*/u.source;
const NUMBER = /0x[\da-f]+|\d+(?:\.\d+)?(?:e[-+]?\d+)?/.source;
// A string may lack its end, since a long statement is cut.
const STRING = /'(?:[^']|'')*'?/.source;
const ESCAPED = /'(?:[^'\\]|''|\\[\s\S])*'?/.source;
const IN_DOLLARS = /(?<tag>\$(?:[a-z_]\w*)?\$)[\s\S]*?(?:\k<tag>|$)/.source;
const MYSQL_COMMENT = COMMENT.replace("--", String.raw`(?:#|--(?=\s))`);
const KEPT = `${SIZE}|${NAME}`;
const STANDARD = `e${ESCAPED}|${IN_DOLLARS}|(?<kept>"[^"]*"|${COMMENT}|${KEPT})|${STRING}|${NUMBER}`;
const MYSQL = `(?<kept>${MYSQL_COMMENT}|${KEPT})|${ESCAPED}|${ESCAPED.replaceAll("'", '"')}|${NUMBER}`;
const [standard, mysql] = [STANDARD, MYSQL].map((tokens) => ({
  tokens: new RegExp(tokens, "giu"),
  remembered: new Map(),
}));
// Payload gives each join a new alias, so that no two of its statements would be equal.
const RANDOM_ALIAS = /"[\da-f]{8}(?:[_-][\da-f]{4}){3}[_-][\da-f]{12}"/g;
const ABOUT_SCHEMA =
  /^\s*(?:ALTER|CREATE|DESCRIBE|DROP|PRAGMA|SHOW)\b|\binformation_schema\b|\b(?:FROM|JOIN)\s+["`(]*(?:pg_(?:attribute|catalog|class|constraint|enum|index|indexes|namespace|policies|range|roles|sequences|tables)|pragma_\w+|sqlite_(?:master|schema))\b/i;
// How Knex, Sequelize and TypeORM set up a connection.
const SET_UP =
  /^(?:SELECT (?:\* FROM )?(?:version|current_schema|(?:current_)?database)\(\)|SET (?:client_min_messages|standard_conforming_strings|time.zone)|WITH ranges AS \(\s*SELECT pg_range)/i;
const SOURCE = /[()]|\bSELECT\b|\bDISTINCT\s+FROM\b|\bFROM\s+([\w."`]+)/gi;

/** The table that the rows come from. Node cannot import tables.py, which finds all of them. */
function findTable(words) {
  const isQuery = [true]; // at each depth; the FROM of a call such as EXTRACT leads to no table
  let inner;
  for (const [token, path] of words.matchAll(SOURCE)) {
    if (token === "(") isQuery.push(false);
    else if (token === ")") isQuery.pop();
    else if (token.toUpperCase() === "SELECT") isQuery[isQuery.length - 1] = true;
    else if (path && isQuery.at(-1)) {
      const name = path.replace(/["`]/g, "");
      if (isQuery.length === 1) return name;
      inner ??= name;
    }
  }
  return inner;
}

function parse(statement, tokens) {
  const literals = [];
  const marked = statement.slice(0, TEXT_MAX).replace(tokens, (token, ...rest) => {
    if (rest.at(-1).kept) return token;
    literals.push(token);
    return LITERAL;
  });
  const text = marked.replaceAll(LITERAL, "?").replace(RANDOM_ALIAS, '"alias"');
  const words = text.replace(new RegExp(COMMENT, "g"), " ");
  return {
    operation: /[a-z]{1,20}/i.exec(words)?.[0].toUpperCase() ?? "query",
    text,
    literals: [statement.slice(TEXT_MAX), ...literals].join("\0"),
    sources: listSources(marked, literals),
    table: findTable(words),
    isSetUp: SET_UP.test(words),
    isAboutSchema: ABOUT_SCHEMA.test(words),
  };
}

/** Its `operation`, its `text` with `?` for each of its `literals`, and its first `table`. */
function readStatement(statement, system) {
  const { tokens, remembered } = system === "mysql" || system === "mariadb" ? mysql : standard;
  let parsed = remembered.get(statement);
  if (parsed) return parsed;
  parsed = parse(statement, tokens);
  if (remembered.size > N_REMEMBERED_MAX) remembered.clear();
  if (statement.length <= TEXT_MAX) remembered.set(statement, parsed);
  return parsed;
}

/** Undefined for an object of a class: only its own code, such as `toPostgres`, knows its value. */
function show(value, depth) {
  if (typeof value === "string") return `${value.length}"${value}`;
  if (!isObject(value)) return String(value);
  if (depth === 0 || isProxy(value) || typeof value === "function") return undefined;
  if (isDate(value)) return `@${getTime.call(value)}`;
  if (isUint8Array(value)) return `#${digest("sha256", value)}`;
  const prototype = Object.getPrototypeOf(value); // under Jest, it is not our Object.prototype
  if (!Array.isArray(value) && prototype && Object.getPrototypeOf(prototype)) return undefined;
  let text = "";
  for (const key of Object.keys(value)) {
    const property = Object.getOwnPropertyDescriptor(value, key);
    const part = property.get ? undefined : show(property.value, depth - 1);
    if (part === undefined) return undefined;
    text += `${key}:${part},`;
  }
  return `{${text}}`;
}

/** A text that is equal for equal values, or undefined if they cannot be compared. */
function hashValues(literals, values) {
  const shown = show(values ?? [], DEPTH_MAX);
  if (!shown) return undefined;
  const text = `${literals}\0${shown}`;
  let hashed = hashes.get(text);
  if (hashed) return hashed;
  hashed = digest("sha256", KEY + text).slice(48);
  if (hashes.size > N_REMEMBERED_MAX) hashes.clear();
  if (text.length <= SHORT_MAX) hashes.set(text, hashed);
  return hashed;
}

module.exports = { hashValues, readStatement };
