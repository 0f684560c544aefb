// What a user has chosen for this browser. Where it cannot be stored, it lasts until a reload.

const KEY = "spanproof";

export const preferences = { editor: "vscode", folder: "", clock: "local" };
try {
  const stored = JSON.parse(localStorage.getItem(KEY) ?? "{}");
  for (const name of /** @type {const} */ (["editor", "folder", "clock"])) {
    if (typeof stored[name] === "string") preferences[name] = stored[name];
  }
} catch {
  // A notebook's frame has no storage.
}

/** @param {Partial<typeof preferences>} changes */
export function savePreferences(changes) {
  Object.assign(preferences, changes);
  try {
    localStorage.setItem(KEY, JSON.stringify(preferences));
  } catch {
    // As above.
  }
}
