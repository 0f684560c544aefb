// Reads the operation of a GraphQL request, whatever serves it. Source: "GraphQL over HTTP".

const NOT_CODE = /#.*|"(?:[^"\\]|\\.)*"/g;
const OPERATION = /(?:^|\})\s*(?:(query|mutation|subscription)\b\s*(\w*)[^{]*)?\{\s*(\w+)/g;

function readParameters(body, query) {
  try {
    // The operations of a batch share a request, which is named after the first.
    return body ? [JSON.parse(body)].flat()[0] : Object.fromEntries(new URLSearchParams(query));
  } catch {
    return undefined; // it was too long to keep, or is no JSON
  }
}

/** `{ type, name }`, or undefined. An operation without a name gets that of its first field. */
function readOperation(body, query) {
  if (!/"(query|operationName)"/.test(body) && !/\b(query|operationName)=/.test(query))
    return undefined;
  const { query: text, operationName: chosen, extensions } = readParameters(body, query) ?? {};
  if (typeof text !== "string") {
    const isPersisted = extensions && typeof chosen === "string" && /^\w{1,100}$/.test(chosen);
    return isPersisted ? { name: chosen } : undefined;
  }
  for (const [, type = "query", name, field] of text.replace(NOT_CODE, "").matchAll(OPERATION)) {
    if (!chosen || chosen === name) return { type, name: (name || field).slice(0, 100) };
  }
  return undefined;
}

module.exports = { readOperation };
