// What the user has chosen in a trace. All its pictures follow this one state.

import { parseInterval } from "../kit/address.js";
import { clamp, groupBy } from "../kit/lists.js";
import { findSpans } from "./contents.js";
import { relateTo } from "./order.js";

/** @import { Interval } from "../kit/charts.js" */
/** @import { Span, Trace } from "./model.js" */
/** @typedef {"rows" | "zoom" | "clocks" | "selection"} Change */

/**
 * A row of the waterfall.
 * @typedef {object} Row
 * @property {Span} span
 * @property {Span[] | null} repeats equal siblings that share it, of which `span` is the first
 * @property {Row | null} above
 * @property {number} depth
 */

const REPEATS_MIN = 3;
const LISTED_MAX = 5; // equal spans of a finding that are shown one by one

export class TraceState {
  /** @type {Row[]} */
  rows = [];
  /** @type {Set<Span>} */
  collapsed = new Set();
  /** The members of the repeats that are listed one by one. @type {Set<Span>} */
  listed = new Set();
  /** Null while nothing is filtered. @type {Set<Span> | null} */
  matches = null;
  /** @type {Span | null} */
  selected = null;
  isOnRepeats = false; // whether the row of its repeats is selected, not its own
  /** @type {ReturnType<typeof relateTo>} */
  relate = () => "";
  /** @type {Interval} */
  window = [0, 1];
  /** @type {((change: Change) => void)[]} */
  listeners = [];

  /**
   * @param {Trace} trace
   * @param {URLSearchParams} parameters
   */
  constructor(trace, parameters) {
    this.trace = trace;
    const read = (/** @type {string} */ name) => parameters.get(name) ?? "";
    this.options = {
      find: read("find"),
      only: read("only"),
      sort: read("sort"),
      repeats: read("repeats"),
    };
    this.isCorrected = read("clocks") === "corrected";
    trace.place(this.isCorrected);
    this.zoomTo(parseInterval(read("zoom")) ?? [0, trace.length]);
    this.filter({});
    const mark = trace.head.marks.find((one) => one.finding === read("finding"));
    this.reveal(trace.findSpan(parameters.get("span") ?? mark?.span_ids[0] ?? null));
  }

  toParameters() {
    const zoom = this.isZoomed() && this.window.map(Math.round).join("_");
    return {
      ...this.options,
      finding: null,
      span: this.selected?.id,
      clocks: this.isCorrected && "corrected",
      zoom,
    };
  }

  /** @param {Change} change */
  announce(change) {
    for (const listener of this.listeners) listener(change);
  }

  /** @param {boolean} isCorrected */
  setClocks(isCorrected) {
    this.isCorrected = isCorrected;
    this.trace.place(isCorrected);
    this.window = [0, this.trace.length];
    this.filter({});
    this.announce("clocks");
  }

  isZoomed() {
    return this.window[1] - this.window[0] < this.trace.length;
  }

  /** @param {Interval} window */
  zoomTo([from, to]) {
    const { length } = this.trace;
    const width = Math.min(Math.max(to - from, 10, length / 1e13), length);
    const start = clamp(from, 0, length - width);
    this.window = [start, start + width];
    this.announce("zoom");
  }

  /**
   * @param {number} factor of the window's width
   * @param {number} [fixed] the time that stays in place; else the selected span's, or the middle
   */
  zoomBy(factor, fixed) {
    const [from, to] = this.window;
    const middle = this.selected ? ((this.selected.start ?? 0) + this.selected.end) / 2 : -1;
    const at = fixed ?? (middle >= from && middle <= to ? middle : (from + to) / 2);
    this.zoomTo([at - (at - from) * factor, at + (to - at) * factor]);
  }

  /** @param {number} share of the window's width */
  pan(share) {
    const [from, to] = this.window;
    this.zoomTo([from + share * (to - from), to + share * (to - from)]);
  }

  zoomToSelection() {
    if (!this.selected || this.selected.start === null) return;
    const { start, end } = this.selected;
    this.zoomTo([start - (end - start) / 20, end + (end - start) / 20]);
  }

  /**
   * Selects a span, and opens the rows that hide it.
   * @param {Span | null} span
   * @param {boolean} isOnRepeats
   */
  select(span, isOnRepeats = false) {
    Object.assign(this, { selected: span, isOnRepeats });
    this.relate = span ? relateTo(this.trace.data.order, span) : () => "";
    if (span && this.findCursor() < 0) {
      for (let below = span; below.parent; below = below.parent) {
        this.collapsed.delete(below.parent);
        this.listed.add(below);
      }
      this.listRows();
      if (this.findCursor() < 0) this.filter({ find: "", only: "" });
    }
    this.announce("selection");
  }

  /** As `select`; but if a finding concerns a long run of equal spans, it stays one row. @param {Span | null} span */
  reveal(span) {
    const row = this.rows.find(({ repeats }) => span && repeats?.includes(span));
    const nMarked = row?.repeats?.filter((one) => one.marks.length).length;
    if (span?.marks.length && (nMarked ?? 0) > LISTED_MAX) this.selectRow(row);
    else this.select(span);
  }

  /** @param {Row | null | undefined} row */
  selectRow(row) {
    if (row) this.select(row.span, row.repeats !== null);
  }

  /** @param {Row} row */
  isSelected(row) {
    return row.span === this.selected && (row.repeats !== null) === this.isOnRepeats;
  }

  /** The number of the selected row, or −1. */
  findCursor() {
    return this.rows.findIndex((row) => this.isSelected(row));
  }

  /** @param {number} step 1 for the next match, −1 for the previous one */
  selectMatch(step) {
    const matches = [...(this.matches ?? [])];
    const at = this.selected ? matches.indexOf(this.selected) : -1;
    const next = matches.at(at < 0 && step < 0 ? -1 : (at + step) % matches.length);
    if (next) this.select(next);
  }

  /** Null for a row without any below it. @param {Row} row */
  isOpen({ span, repeats }) {
    if (repeats) return repeats.some((one) => this.listed.has(one));
    return span.children.length ? !this.collapsed.has(span) : null;
  }

  /** @param {Row} row */
  toggle(row) {
    if (!row.repeats) this.collapsed.delete(row.span) || this.collapsed.add(row.span);
    else if (this.isOpen(row)) for (const span of row.repeats) this.listed.delete(span);
    else this.listed.add(row.span);
    this.listRows();
  }

  /** All but the roots, or none. @param {boolean} isCollapsed */
  collapseAll(isCollapsed) {
    this.collapsed = new Set(this.trace.spans.filter((span) => isCollapsed && span.parent));
    if (isCollapsed) this.listed.clear();
    this.listRows();
  }

  /** @param {Partial<TraceState["options"]>} options */
  filter(options) {
    const { find, only } = Object.assign(this.options, options);
    let spans = find.trim() ? findSpans(this.trace, find) : this.trace.spans;
    if (only === "critical") spans = spans.filter((span) => span.critical.length);
    if (only === "faults") spans = spans.filter((span) => span.failed || span.marks.length);
    this.matches = spans === this.trace.spans ? null : new Set(spans);
    if (this.matches) this.collapsed.clear();
    this.listRows();
  }

  /** Lists the matches with their ancestors. It does not recurse, since a trace can be deep. */
  listRows() {
    const shown = this.matches && new Set(this.matches);
    for (const span of shown ?? []) if (span.parent) shown?.add(span.parent);
    /** @type {Row[]} */
    const waiting = [];
    /** @type {(all: Span[], above: Row | null) => void} */
    const schedule = (all, above) => {
      const spans = all.filter((span) => !shown || shown.has(span));
      if (this.options.sort) spans.sort((a, b) => (b.duration ?? 1e20) - (a.duration ?? 1e20));
      else if (this.isCorrected) spans.sort((a, b) => (a.start ?? 0) - (b.start ?? 0));
      const mayGroup =
        above && !above.repeats && !this.options.repeats && spans.length >= REPEATS_MIN;
      const byShape = mayGroup ? groupBy(spans, (span) => span.shape) : null;
      for (const span of spans.reverse()) {
        const equal = byShape?.get(span.shape) ?? [];
        const repeats = equal.length >= REPEATS_MIN ? equal : null;
        if (!repeats || repeats[0] === span)
          waiting.push({ span, repeats, above, depth: above ? above.depth + 1 : 0 });
      }
    };
    this.rows = [];
    schedule(this.trace.roots, null);
    for (let row = waiting.pop(); row; row = waiting.pop()) {
      this.rows.push(row);
      if (this.isOpen(row)) schedule(row.repeats ?? row.span.children, row);
    }
    if (this.findCursor() < 0) this.isOnRepeats = false;
    this.announce("rows");
  }
}
