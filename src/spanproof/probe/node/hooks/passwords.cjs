// Hashing a password is slow by design, so that time is no finding unless it blocks the event loop.
// Source: the addons' exports in bcrypt's bcrypt.js, argon2's argon2.cjs and @node-rs's index.js.

const crypto = require("node:crypto");
const { findParent } = require("../spans.cjs");
const { wrap } = require("../wrapping.cjs");

const ADDON = /(bcrypt|argon2)[^\\/]*\.node$/;
const IN_ADDONS =
  "compare compare_sync encrypt encrypt_sync gen_salt hash hashSync verify verifySync";

/** For the libraries in plain JavaScript, rewriting.cjs calls this. */
function passwordHash() {
  findParent()?.work.noteLoading("hashing a password");
}

function watchHashing() {
  wrap(crypto, "argon2 argon2Sync pbkdf2 pbkdf2Sync scrypt scryptSync", passwordHash);
  wrap(process, "dlopen", (_, [addon, file]) => {
    return ADDON.test(file) && { returned: () => wrap(addon.exports, IN_ADDONS, passwordHash) };
  });
}

module.exports = { passwordHash, watchHashing };
