// The routes of SvelteKit, React Router and AdonisJS, and the procedures and exceptions of tRPC.

const { findParent, readText } = require("../spans.cjs");
const { peek, wrap } = require("../wrapping.cjs");

function findHttpRequest() {
  const work = findParent()?.work;
  return work?.noteInnerRoute && work;
}

/** A remote function gets the route of the page that calls it. Groups are no part of a URL. */
function svelteKitRoute(event, _above, id) {
  if (peek(event, "isRemoteRequest")) return;
  findHttpRequest()?.noteInnerRoute(id.replace(/\/\([^/]+\)(?=\/|$)/g, "") || "/");
}

/** The matches are nested, and a path is relative to its parent's unless it begins with a slash. */
function reactRouterRoute(matches) {
  const paths = matches.flatMap((match) => readText(match, "route", "path") || []);
  const own = paths.slice(
    Math.max(
      paths.findLastIndex((path) => path.startsWith("/")),
      0,
    ),
  );
  findHttpRequest()?.noteInnerRoute(`/${own.join("/")}`.replace(/\/+/g, "/"));
}

function adonisRoute(route) {
  findHttpRequest()?.noteInnerRoute(readText(route, "pattern"));
}

/** `called` is one procedure, or those of a batch with commas between them. */
function trpcProcedures(called) {
  const request = findHttpRequest();
  if (request && typeof called === "string") request.procedures ??= called;
}

/**
 * Stands in for tRPC's configuration, whose formatter gives each error the status that its call
 * would have alone. That of a batch is 207, or 200 if it streams. Source: error/getErrorShape.ts.
 */
function trpcFormatter(config) {
  const standIn = { errorFormatter: (...values) => config.errorFormatter(...values) };
  wrap(standIn, "errorFormatter", (_, [details]) => ({
    returned(shape) {
      const error = peek(details, "error");
      const status =
        peek(shape, "data", "httpStatus") ?? peek(details, "shape", "data", "httpStatus");
      if (!(status >= 500) || readText(error, "name") !== "TRPCError") return;
      // Any other exception is wrapped in a TRPCError with the same message.
      const isWrapped = readText(error, "message") === readText(error, "cause", "message");
      findHttpRequest()?.noteFailedProcedure(isWrapped ? peek(error, "cause") : error);
    },
  }));
  return standIn;
}

module.exports = { adonisRoute, reactRouterRoute, svelteKitRoute, trpcFormatter, trpcProcedures };
