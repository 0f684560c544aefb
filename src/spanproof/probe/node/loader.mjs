// Rewrites ES modules on Node's thread for loaders, if the application has one (imports.cjs).

import imports from "./imports.cjs";

export async function load(url, context, loadNext) {
  return imports.prepareModule(url, await loadNext(url, context));
}
