// Names the endpoints that one route hides: those below a catch-all, and tRPC's procedures.
// ../routes.py has the same rules for a catch-all, and tests/probe/test_routes.py compares them.

// The last part of a route: `*rest`, `{/*rest}`, `**`, `[[...rest]]`, `:rest*`, `:rest(.*)`, `(.*)`.
const CATCH_ALL =
  /^(.*?)\{?\/\{?(?:\*+(\w*)|\[+\.\.\.([\w-]+)\]+|:(\w+)(?:[*+]|[({]\.?[*+][)}])|\(\.[*+]\))\}?$/;
// A parameter with another name, such as `page` or `object_id`, says that it is a value.
const OF_ENDPOINT =
  /^_*(|p|a(ll|ny)|catch_?all|params|r(est|emainder|oute)|s(egments|plat)|tail|wildcard|action|endpoint|method|proxy|.*(api|auth|rpc)|(api|full|rest_of|sub|url)?_?path(_?name)?)s?$/i;
const OF_API = /^(api|auth|rpc|v\d+)$/i;
const OF_CONTENT =
  /^_*(article|asset|attachment|avatar|blob|blog|content|doc|document|download|file|image|img|media|object|page|post|public|raw|static|storage|upload|wiki)s?$/i;
const FILE =
  /\.(avif|css|csv|gif|html?|ico|jpe?g|m?js|json|map|md|mp[34]|pdf|php|png|svg|ttf|txt|wasm|web\w+|woff2?|xml|zip)$/i;
// No digit, unless it is a word such as `v2`, `oauth2`, `i18n` or `2fa`.
const WORD = /^([a-z_.:$-]{1,60}|[a-z]{1,20}\d\d?[a-z]{0,20}|v\d\.\d|2fa)$/i;
const IS_PARAMETER = /[:[{(*]/;
const [N_NAMES_MAX, N_SEGMENTS_MAX] = [50, 6];

const names = new Map(); // by route

/** The segments of the path after those of the route. A base path may come first. */
function listBelow(fixed, segments) {
  const fits = (part, at) => IS_PARAMETER.test(part) || part === segments[at];
  const start = segments.findIndex((_, from) => fixed.every((part, at) => fits(part, from + at)));
  return start < 0 ? [] : segments.slice(start + fixed.length);
}

function split(path) {
  return path.split("/").filter(Boolean);
}

function maskId(segment) {
  return WORD.test(segment) ? segment : "{id}";
}

/** Express calls any text HTML, so that is no sign of a page within an API. */
function isContent(fixed, path, isHtml) {
  const isPage = isHtml && !fixed.some((part) => OF_API.test(part));
  return isPage || FILE.test(path) || OF_CONTENT.test(fixed.at(-1) ?? "");
}

/** `/api/*rest` becomes `/api/books/{id}`. A route that serves files or pages stays as it is. */
function expandCatchAll(route, path, status, isHtml) {
  const [, prefix, ...parameter] = CATCH_ALL.exec(route) ?? [];
  if (prefix === undefined || !OF_ENDPOINT.test(parameter.join(""))) return route;
  const fixed = split(prefix);
  const below = listBelow(fixed, split(path));
  if (status === 404 || below.length === 0 || below.length > N_SEGMENTS_MAX) return route;
  if (isContent(fixed, path, status === 200 && isHtml())) return route;
  const name = `${prefix}/${below.map(maskId).join("/")}`;
  if (!names.has(route)) names.set(route, new Set());
  if (names.get(route).size < N_NAMES_MAX) names.get(route).add(name);
  return names.get(route).has(name) ? name : route;
}

/**
 * `/trpc/b,a,b` becomes `/trpc/a,b`. `called` is that list, as tRPC has read it.
 * Undefined if the path does not end with it, as when a handler has changed the URL.
 */
function nameProcedures(route, path, called) {
  const plain = path.replace(/%2C/gi, ",");
  const at = plain.length - called.length;
  const isEnd = plain.slice(at).replaceAll("/", ".") === called.replaceAll("/", ".");
  if (plain[at - 1] !== "/" || !isEnd) return undefined;
  const [mount, declared] = [split(plain.slice(0, at)), split(route ?? "").slice(0, -1)];
  const prefix = declared.length === mount.length ? declared : mount.map(maskId);
  return ["", ...prefix, [...new Set(called.split(","))].sort().join()].join("/");
}

module.exports = { expandCatchAll, nameProcedures };
