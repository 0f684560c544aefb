// This process's file in the spool folder: a line is OTLP/JSON, or a notice.

// Taken now, before a test can mock them. `appendFileSync` would look them up for each call.
const { closeSync, openSync, unlinkSync, writeSync } = require("node:fs");
const path = require("node:path");

const run = process.hrtime.bigint().toString(16);
const file = path.resolve(process.env.SPANPROOF_SPOOL, `${process.pid}-${run}.jsonl`);
const reported = new Set();
const failures = new Map(); // the writes that failed and are not reported yet, by cause

function append(text) {
  const descriptor = openSync(file, "a");
  try {
    const size = Buffer.byteLength(text);
    let at = writeSync(descriptor, text);
    while (at < size) at += writeSync(descriptor, Buffer.from(text), at);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Appends one line of JSON. The file is opened anew, since `dev` renames it and deletes it.
 * A failure is reported at once by deleting a file, which needs no space and no descriptor.
 */
function writeLine(line) {
  let notices = ""; // they begin a new line, since the last one may have been cut
  for (const [cause, unwritten] of failures)
    notices += `\n${JSON.stringify({ unwritten, cause })}\n`;
  try {
    append(`${notices}${line}\n`);
    failures.clear();
  } catch (error) {
    // A test may have mocked the file system, and then the deletion fails too.
    if (!process.listeners("exit").includes(reportFailures)) process.on("exit", reportFailures);
    const cause = describe(error).split(",")[0];
    failures.set(cause, (failures.get(cause) ?? 0) + 1);
    try {
      unlinkSync(path.join(path.dirname(file), "complete"));
    } catch {
      // It is gone already.
    }
  }
}

function reportFailures() {
  if (failures.size > 0) writeLine("");
}

/** Writes a notice, unless it has been written before. */
function report(notice) {
  const line = JSON.stringify(notice);
  if (!reported.has(line)) writeLine(line);
  reported.add(line);
}

/** Says that something was not traced, which makes the verdict unknown. */
function reportUnseen(sentence) {
  report({ unseen: sentence });
}

/** The first line of an error's message. */
function describe(error) {
  return String(error?.message ?? error).split("\n")[0];
}

/** `action` as a function that never throws: its first error is reported, and switches it off. */
function guarded(subject, action) {
  let hasFailed = false;
  return (...values) => {
    if (hasFailed) return undefined;
    try {
      return action(...values);
    } catch (error) {
      hasFailed = true;
      reportUnseen(`${subject} failed in Node and is switched off: ${describe(error)}`);
      return undefined;
    }
  };
}

module.exports = { describe, guarded, report, reportUnseen, writeLine };
