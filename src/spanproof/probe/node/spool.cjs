// This process's file in the spool folder: a line is OTLP/JSON, or a notice.

const { appendFileSync, unlinkSync } = require("node:fs");
const path = require("node:path");

const random = Math.floor(Math.random() * 2 ** 48).toString(16);
const file = path.resolve(process.env.SPANPROOF_SPOOL, `${process.pid}-${random}.jsonl`);
const reported = new Set();
const failures = new Map(); // the writes that failed and are not reported yet, by cause

/**
 * Appends one line. The file is opened anew, since `dev` renames it and deletes it.
 * A failure is reported at once by deleting a file, which needs no space and no descriptor.
 */
function write(value) {
  const notices = [...failures].map(([cause, unwritten]) => ({ unwritten, cause }));
  const lines = [...notices, value].map((line) => `${JSON.stringify(line)}\n`).join("");
  try {
    appendFileSync(file, notices.length > 0 ? `\n${lines}` : lines); // a line may have been cut
    failures.clear();
  } catch (error) {
    const cause = describe(error).split(",")[0];
    failures.set(cause, (failures.get(cause) ?? 0) + 1);
    try {
      unlinkSync(path.join(path.dirname(file), "complete"));
    } catch {
      // It is gone already.
    }
  }
}

/** Says once that something was not traced, which makes the verdict unknown. */
function reportUnseen(sentence) {
  if (reported.has(sentence)) return;
  reported.add(sentence);
  write({ unseen: sentence });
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

module.exports = { describe, guarded, reportUnseen, write };
