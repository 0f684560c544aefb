// Line drawings on a grid of 16 × 16.

import { svg } from "./dom.js";

const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5z";
const PATHS = {
  findings: "M8 2.25 14.25 13.5H1.75zM8 6.5v3M8 11.5v.01",
  requests: "M2 3.5h12M4.5 8h6M8 12.5h5",
  endpoints: "M1.5 8h8M7 5.5 9.5 8 7 10.5M8.5 2.5h5v11h-5",
  logs: "M3.5 1.75h9v12.5h-9zM6 5h4M6 8h4M6 11h2",
  metrics: "M2 2v12h12M4.5 10.5l3-4 2.25 2.25L13.5 4",
  services: "M1.5 6.25h4v3.5h-4zM10.5 2h4v3.5h-4zM10.5 10.5h4V14h-4zM5.5 8H8M10.5 3.75H8v8.5h2.5",
  why: `${CIRCLE}M6.25 6.5A1.75 1.75 0 1 1 8 8.25V9M8 11.25v.01`,
  status: "M1.5 8h3l2-5 3 10 2-5h3",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.25 10.25 14 14",
  failing: `${CIRCLE}M6 6l4 4M10 6l-4 4`,
  slow: `${CIRCLE}M8 4.75V8l2.25 1.5`,
  remark: `${CIRCLE}M8 7.5v3.5M8 5v.01`,
  fixed: `${CIRCLE}M5.25 8.25l2 2 3.5-4.25`,
  muted: `${CIRCLE}M3.75 12.25l8.5-8.5`,
  check: "M3 8.5 6.5 12 13 4.5",
  undo: "M5.5 3 2.5 6l3 3M2.5 6h7.25a3.5 3.5 0 0 1 0 7H7",
  code: "M5.5 4.5 2 8l3.5 3.5M10.5 4.5 14 8l-3.5 3.5",
  clear: "M2.5 4.5h11M6 4.5V2.25h4V4.5M4 4.5l.5 9.25h7L12 4.5",
  more: "M3 7.5v1M8 7.5v1M13 7.5v1",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  play: "M5 3.25v9.5L12.5 8z",
  close: "M4.5 4.5l7 7M11.5 4.5l-7 7",
};

/** @typedef {keyof typeof PATHS} Icon */

/** It only decorates: a word must stand beside it. @param {Icon} name */
export function drawIcon(name) {
  const frame = { class: "icon", viewBox: "0 0 16 16", "aria-hidden": "true" };
  return svg("svg", frame, svg("path", { d: PATHS[name] }));
}
