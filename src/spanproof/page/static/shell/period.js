// The menu of the period that all views share.

import { changeAddress, navigate } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { formatLocal, formatMoment, formatPeriod, parseLocal } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { createMenu, drawChoice } from "../kit/menu.js";
import { readLast, readPeriod } from "../kit/period.js";

/** @type {Record<string, string>} */
const LAST = {
  "5m": "Last 5 minutes",
  "15m": "Last 15 minutes",
  "1h": "Last hour",
  "24h": "Last day",
};
const ALL = "All time";

function describe() {
  const last = readLast()?.text;
  if (last) return Object.hasOwn(LAST, last) ? LAST[last] : `Last ${last}`;
  const { start, end } = readPeriod();
  if (start && end) return formatPeriod(start, end);
  return start ? `From ${formatMoment(start)}` : end ? `Until ${formatMoment(end)}` : ALL;
}

/** @param {boolean} isLive a report has no recent data */
export function createPeriodMenu(isLive) {
  const label = h("span");
  const menu = createMenu({ class: "period" }, [drawIcon("slow"), label], (close) => {
    const choose = (/** @type {import("../kit/address.js").Values} */ values) => {
      close();
      navigate(changeAddress({ last: null, start: null, end: null, stretch: null, ...values }));
    };
    const { start, end } = readPeriod();
    const fields = [start, end].map((us) =>
      h("input", { type: "datetime-local", step: 1, value: us && formatLocal(us).slice(0, 19) }),
    );
    const apply = () => {
      const [start, end] = fields.map(({ value }) => (value ? parseLocal(value) : null));
      fields[1].setCustomValidity(
        start && end && end <= start ? "It must be after the start." : "",
      );
      if (fields.every((field) => field.reportValidity())) choose({ start, end });
    };
    return [
      drawChoice(ALL, "", () => choose({})),
      Object.entries(isLive ? LAST : {}).map(([last, text]) =>
        drawChoice(text, "", () => choose({ last })),
      ),
      h(
        "div",
        "fields",
        h("label", "", "From", fields[0]),
        h("label", "", "Until", fields[1]),
        h("button", { click: apply }, "Apply"),
      ),
    ];
  });
  const show = () => {
    const text = describe();
    fill(label, text);
    menu.button.title = `Period: ${text}`;
    menu.button.classList.toggle("active", text !== ALL);
  };
  return { element: menu.element, show };
}
