// A whole SQL statement, with a line for each clause.

import { drawCode, drawDisclosure } from "./parts.js";

const SQL = /^\W*(SELECT|WITH|INSERT|UPDATE|DELETE)\s/i;
const CLAUSE =
  "FROM|WHERE|(?:GROUP|ORDER) BY|HAVING|LIMIT|UNION|VALUES|SET|RETURNING|" +
  "(?:(?:LEFT|RIGHT|FULL|INNER|CROSS) )?(?:OUTER )?JOIN";
// Quoted text and comments come first, so that a keyword within them stays where it is.
const TOKEN = new RegExp(
  `'[^']*'|"[^"]*"|\`[^\`]*\`|--.*|[()]|\\s{1,80}(?:(${CLAUSE})|(AND|OR|ON))(?=[\\s(])`,
  "gi",
);

/** Only white space changes. @param {string} statement */
function formatStatement(statement) {
  let depth = 0;
  return statement.replace(TOKEN, (token, clause, joiner) => {
    depth = Math.max(depth + Number(token === "(") - Number(token === ")"), 0);
    if (!clause && !joiner) return token;
    return `\n${"  ".repeat(Math.min(depth, 8) + Number(Boolean(joiner)))}${clause ?? joiner}`;
  });
}

/** False unless it is SQL. @param {string} statement */
export function drawStatement(statement) {
  if (!SQL.test(statement)) return false;
  const folded = drawDisclosure("The whole statement", drawCode(formatStatement(statement)));
  folded.classList.add("statement");
  return folded;
}
