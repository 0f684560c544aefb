// Next.js 15 asks npm's public registry for its latest version. This sends it to the test's own.

const send = globalThis.fetch;
globalThis.fetch = (url, options) =>
  send(String(url).startsWith("https:") ? process.env.npm_config_registry : url, options);
