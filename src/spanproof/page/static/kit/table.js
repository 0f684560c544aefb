// A table that sorts by any column, and draws only its visible rows.

import { readAddress, updateAddress } from "./address.js";
import { classes, h } from "./dom.js";
import { VirtualList } from "./virtual.js";

const RETRY_MS = 100;

/**
 * @template T
 * @typedef {object} Column
 * @property {string} name
 * @property {(row: T) => import("./dom.js").Children} draw
 * @property {(row: T) => number | string | null} [key] what it sorts by
 * @property {number} [width] in rem, for a column of numbers
 * @property {boolean} [isOptional] a narrow page omits it
 */

/**
 * The address keeps the order, as "sort-NAME=COLUMN", with "-" before a descending column.
 * @template T
 * @param {string} name
 * @param {Column<T>[]} columns
 * @param {T[]} rows
 * @param {{ order?: string, rowHeight?: number, idOf?: (row: T) => string }} options with `idOf`,
 *   the rows in sight and the focus stay in place when rows are added
 */
export function createTable(name, columns, rows, { order = "", rowHeight = 34, idOf } = {}) {
  order = readAddress().parameters.get(`sort-${name}`) ?? order;
  let [sorted, timer] = [rows, 0];
  /** @type {(column: Column<T>, role: string, content: import("./dom.js").Children) => HTMLElement} */
  const drawCell = ({ width, isOptional }, role, content) => {
    const names = classes(width ? "number" : "text", isOptional && "optional");
    return h("div", { role, class: names, style: { "--width": `${width ?? 0}rem` } }, content);
  };
  const headers = columns.map((column) => {
    const [first, second] = column.width ? ["-", ""] : ["", "-"];
    const click = () => {
      const own = column.name.toLowerCase();
      order = (order.toLowerCase() === first + own ? second : first) + own;
      updateAddress({ [`sort-${name}`]: order });
      element.scrollTop = 0;
      show(sorted);
    };
    const label = column.key ? h("button", { click }, column.name) : column.name;
    return drawCell(column, "columnheader", label);
  });
  const element = h(
    "div",
    { class: "table", role: "table", "aria-label": name, tabindex: 0 },
    h("div", { class: "head", role: "row", "aria-rowindex": 1 }, headers),
  );
  const list = new VirtualList(element, rowHeight, (i) => {
    const cells = columns.map((column) => drawCell(column, "cell", column.draw(sorted[i])));
    return h("div", { role: "row", "aria-rowindex": i + 2, "data-id": idOf?.(sorted[i]) }, cells);
  });

  /** @param {T[]} fresh */
  function show(fresh) {
    clearTimeout(timer);
    if (element.querySelector(".virtual :active")) {
      timer = setTimeout(show, RETRY_MS, fresh); // a click needs its row until it ends
      return;
    }
    const focused = element.querySelector(".virtual > :focus-within")?.getAttribute("data-id");
    const control = element.querySelector("input:focus") ? "input" : "a";
    const top = element.scrollTop > 0 ? Math.floor(element.scrollTop / rowHeight) : -1;
    const anchor = top >= 0 && sorted[top] && idOf?.(sorted[top]);
    const sign = order.startsWith("-") ? -1 : 1;
    const at = columns.findIndex(
      (column) => column.name.toLowerCase() === order.replace(/^-/, "").toLowerCase(),
    );
    const key = columns[at]?.key ?? (() => 0);
    sorted = [...fresh].sort((a, b) => {
      const [x, y] = [key(a) ?? -Infinity, key(b) ?? -Infinity];
      return x === y ? 0 : x < y ? -sign : sign;
    });
    headers.forEach((header, i) => {
      header.setAttribute("aria-sort", i !== at ? "none" : sign > 0 ? "ascending" : "descending");
    });
    element.setAttribute("aria-rowcount", String(sorted.length + 1));
    list.redraw(sorted.length);
    const moved = anchor ? sorted.findIndex((row) => idOf?.(row) === anchor) : -1;
    if (moved >= 0) element.scrollTop += (moved - top) * rowHeight;
    list.update();
    const row = [...list.drawn.values()].find((one) => focused && one.dataset.id === focused);
    row?.querySelector(control)?.focus({ preventScroll: true });
  }

  show(rows);
  return { element, show };
}
