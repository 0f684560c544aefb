// The routes and exceptions of frameworks, and the development servers that reload code.
// Nest runs on Express or Fastify, and http_server.cjs reads the route of Next.js.

const { subscribe } = require("node:diagnostics_channel");
const { enter } = require("../entries.cjs");
const { findPackage } = require("../libraries.cjs");
const { hasRules, rewrite } = require("../rewriting.cjs");
const { noteCompiled } = require("../source_maps.cjs");
const { findParent, hasFailedCall, readText } = require("../spans.cjs");
const { guarded, report } = require("../spool.cjs");
const { bind, follow, getContext, isObject, peek, wrap } = require("../wrapping.cjs");
const { findRequest, finishAbandoned } = require("./http_server.cjs");

function noteException(error, request = findParent()?.work) {
  if (request) request.exception ??= error;
}

/** As `noteException`, but the request fails whatever its status is. */
function noteCrash(error) {
  const request = findParent()?.work;
  noteException(error, request);
  if (request) request.hasCrashed = true;
}

/** Express forgets the pattern of a mounted router, so it is restored from what it has matched. */
function restorePattern(path, params) {
  const names = new Map(Object.entries(params ?? {}));
  const restore = (segment) => {
    for (const [name, value] of names) {
      if (typeof value !== "string" || ![value, encodeURIComponent(value)].includes(segment))
        continue;
      names.delete(name);
      return `:${name}`;
    }
    return segment;
  };
  return path.replace(/[^/]+/g, restore);
}

/** Source: lib/layer.js of `router`. With a subscriber, its channel would mark failed requests. */
function expressLayer({ prototype }) {
  wrap(prototype, "handle_error handleError", (_, [error, message]) =>
    noteException(error, findRequest(message)),
  );
  wrap(prototype, "handle_request handleRequest", (layer, values) => {
    const [message, , next] = values;
    const request = findRequest(message);
    if (!request) return undefined;
    request.mounts ??= new Map([["", ""]]); // their patterns, by path
    const [{ mounts }, base] = [request, readText(message, "baseUrl") ?? ""];
    if (!mounts.has(base)) {
      const outer = [...mounts.keys()].findLast((path) => base.startsWith(`${path}/`)) ?? "";
      const own = restorePattern(base.slice(outer.length), peek(message, "params"));
      mounts.set(base, mounts.get(outer) + own);
    }
    if (layer.route) {
      request.noteRoute(`${mounts.get(base)}${layer.route.path}`.replace(/(?<=.)\/$/, ""));
      // Only the route gets this function. If it is the last layer, no other sees its error.
      values[2] = bind(
        next,
        request.context,
        (error) => isObject(error) && noteException(error, request),
      );
    }
    // Middleware may call `next` from a callback that has lost the context.
    return getContext().span?.work !== request && request;
  });
}

/** Source: "Diagnostics Channel Hooks" in the reference of Fastify 5. */
function listenToFastify(event, action) {
  subscribe(`tracing:fastify.request.handler:${event}`, guarded("tracing Fastify", action));
}
listenToFastify("start", ({ request, route }) => findRequest(request.raw)?.noteRoute(route.url));
listenToFastify("error", ({ request, error }) => noteException(error, findRequest(request.raw)));

/** `matches` has the middleware and the handlers that fit the path, as `[[handler, route], …]`. */
function honoContext(context, _above, matches) {
  const request = findParent()?.work;
  if (!request?.noteRoute || request.beforeEnd) return; // an application may call another
  const routes = (matches?.[0] ?? []).map(([[, route]]) => route);
  const isHandler = ({ method, path }) => method !== "ALL" && !path.endsWith("*");
  const route = routes.find(isHandler) ?? routes.findLast(({ path }) => !path.endsWith("*"));
  request.noteRoute(route?.path);
  request.beforeEnd = () => {
    request.noteRoute(route?.path); // it is more exact than that of Next.js around it
    noteException(peek(context, "error"), request);
  };
}

/** ExceptionsHandler, which gets every exception of a controller. */
function nestErrors({ prototype }) {
  wrap(prototype, "next", (_, [error]) => noteException(error));
}

/** The status is usually 200. Resolvers also throw to refuse a request, which is no crash. */
function resolverError(error) {
  const isBug = /^(Range|Reference|Type)Error$/.test(readText(error, "name"));
  if (isBug || hasFailedCall(error) || hasFailedCall(peek(error, "cause"))) noteCrash(error);
  else findParent()?.work.noteRefusal?.(error);
}

/** A page that streams has sent its status by now. An error page would replace the route. */
function noteNextError(error, details) {
  if (/^(AbortError|ResponseAborted)$/.test(readText(error, "name"))) return;
  noteCrash(error);
  findParent()?.work.noteRoute?.(readText(details, "routePath"));
}

/** DevServer, in server/dev/next-dev-server.ts. */
function nextServer({ prototype }) {
  wrap(prototype, "handleRequest", () => report({ reloads: true }));
}

/** Server, in server/base-server.ts. */
function nextRequests({ prototype }) {
  wrap(prototype, "handleRequest", (_, [, response]) => ({
    returned: (promise) => follow(promise, () => finishAbandoned(peek(response, "_res"))),
  }));
  wrap(prototype, "instrumentationOnRequestError", (_, [error, , details]) =>
    noteNextError(error, details),
  );
}

/** RouteModule, in server/route-modules/route-module.ts. */
function nextRoute({ prototype }) {
  wrap(prototype, "instrumentationOnRequestError", (_, [, error, , details]) =>
    noteNextError(error, details),
  );
}

/** Next.js assigns its own `fetch` to what this returns. */
function nextFetch(realm) {
  return {
    set fetch(own) {
      realm.fetch = own;
      enter(realm, "fetch");
    },
  };
}

/** Vite's ESModulesEvaluator runs server code by `new AsyncFunction`, which no other hook sees. */
function viteModules({ prototype }) {
  wrap(prototype, "runInlinedModule", (_, values) => {
    const [, code] = values;
    const name = /\/\/# sourceURL=(.*)/.exec(code.slice(code.lastIndexOf("//# sourceURL=")))?.[1];
    if (name) noteCompiled(name, code);
    const library = name && findPackage(name); // Vite compiles SvelteKit too
    if (library && hasRules(library)) values[1] = rewrite(code, library);
    findParent()?.work.noteLoading();
    report({ reloads: true });
  });
}

module.exports = {
  expressLayer,
  honoContext,
  nestErrors,
  nextFetch,
  nextRequests,
  nextRoute,
  nextServer,
  resolverError,
  viteModules,
};
