// Gives a request a keyed hash of its body, by which `dev` knows that it was sent again.
// probe/bodies.py explains the values and the key.

const { createHmac } = require("node:crypto");
const { readFileSync } = require("node:fs");
const path = require("node:path");

const BYTES_MAX = 2 ** 20;
const TOKEN = /((?:[cx]srf|authenticity_token)[\w-]{0,40}(?:=|": ?"|"\r\n\r\n))[^&"\r]*/gi;
const BOUNDARY = /^--[^\r\n]{1,70}(?=\r\n)/;
const KEY = readKey();

function readKey() {
  try {
    return readFileSync(path.join(process.env.SPANPROOF_SPOOL, "key"));
  } catch {
    return undefined; // `dev` has ended
  }
}

/** Without what a browser changes each time that it sends the same form. */
function hashData(text) {
  const boundary = BOUNDARY.exec(text)?.[0];
  const plain = (boundary ? text.replaceAll(boundary, "--") : text).replace(TOKEN, "$1");
  return KEY && createHmac("sha256", KEY).update(plain, "latin1").digest("hex").slice(0, 16);
}

/** What has arrived of a request's body, as Latin-1. */
class Body {
  text = "";
  #isWhole = false;

  constructor(isExpected) {
    this.isExpected = isExpected;
  }

  /** null is its end. */
  add(chunk) {
    if (chunk === null) this.#isWhole = true;
    else if (Buffer.isBuffer(chunk) && this.text.length <= BYTES_MAX)
      this.text += chunk.toString("latin1", 0, BYTES_MAX + 1);
  }

  /** The value of `spanproof.request.body_hash`, or undefined if the body is not known. */
  describe(wasRead) {
    if (!KEY) return undefined;
    if (!this.isExpected) return "none";
    if (!wasRead) return "unread";
    return this.#isWhole && this.text.length <= BYTES_MAX ? hashData(this.text) : undefined;
  }
}

module.exports = { Body, hashData };
