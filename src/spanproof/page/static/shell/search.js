// The one search box. It narrows the open view if that can answer, and else searches the requests.

import { addressOf, changeAddress, navigate, readAddress } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { formatCount } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";

/** @typedef {{ label: string, aside: string, choose: () => void }} Option */

const DELAY_MS = 120;
const OPTIONS_MAX = 9;
// Alone, or in a traceparent header or another viewer's address.
const TRACE_ID = /^(?:00-|https?:\S*\/|traceparent:\s*00-)?([0-9a-f]{32})(?:[-/?]\S*)?$/i;

/**
 * @param {import("../main.js").Context["source"]} source
 * @param {(search: string) => boolean} answers whether the open view can answer it
 */
export function createSearchBox(source, answers) {
  const field = h("input", {
    type: "search",
    role: "combobox",
    "aria-label": "Search",
    "aria-controls": "suggestions",
    "aria-autocomplete": "list",
    placeholder: "Search: a word, a trace id, status=error, duration>200ms",
    autocomplete: "off",
    spellcheck: "false",
  });
  const list = h("div", { id: "suggestions", role: "listbox", "aria-label": "Suggestions" });
  /** @type {Option[]} */
  let options = [];
  let [active, timer, asking] = [-1, 0, new AbortController()];

  /** @param {Option[]} fresh */
  function offer(fresh, at = -1) {
    [options, active] = [fresh, at];
    const items = options.map(({ label, aside, choose }, i) =>
      h(
        "div",
        { id: `option-${i}`, role: "option", "aria-selected": String(i === at), click: choose },
        h("span", "", label),
        h("span", "soft small", aside),
      ),
    );
    fill(list, items).hidden = !items.length;
    field.ariaExpanded = String(items.length > 0);
    if (at < 0) field.removeAttribute("aria-activedescendant");
    else field.setAttribute("aria-activedescendant", `option-${at}`);
  }

  function close() {
    clearTimeout(timer);
    asking.abort();
    offer([]);
  }

  /** @param {string} [view] */
  function submit(view) {
    const q = field.value.trim();
    const id = TRACE_ID.exec(q)?.[1];
    close();
    if (view) navigate(addressOf(view, { q }));
    else if (id && readAddress().view !== "logs") navigate(addressOf("trace", { id }));
    else navigate(!q || canAnswer(q) ? changeAddress({ q }) : addressOf("requests", { q }));
  }

  /** The requests explain what is wrong with a malformed search. @param {string} q */
  function canAnswer(q) {
    try {
      return answers(q);
    } catch {
      return false;
    }
  }

  /** A key waits for its value. @param {string} q */
  function complete(q) {
    field.value = q;
    if (/[=<>]$/.test(q)) suggest();
    else submit();
  }

  async function suggest() {
    asking.abort();
    asking = new AbortController();
    const [{ signal }, { view }, q] = [asking, readAddress(), field.value];
    const answer = await source
      .suggest(q, view === "logs" ? "logs" : "traces", signal)
      .catch(() => null);
    if (signal.aborted) return;
    const others = source.listViews().filter((one) => ["requests", "logs"].includes(one));
    const searches = others
      .filter((one) => one !== view && q.trim() && !/[=<>]$/.test(q))
      .map((one) => ({ label: q, aside: `Search ${one}`, choose: () => submit(one) }));
    const endings = (answer?.suggestions ?? []).slice(0, OPTIONS_MAX).map((one) => ({
      label: one.label,
      aside: answer?.key === null ? "key" : formatCount(one.count),
      choose: () => complete(one.q),
    }));
    offer(answer?.key ? [...endings, ...searches] : [...searches, ...endings]);
  }

  /** @param {number} step */
  function move(step) {
    const n = options.length + 1; // the field itself is one place
    if (options.length) offer(options, ((active + 1 + step + n) % n) - 1);
    else suggest();
  }

  /** @type {Record<string, () => void>} */
  const keys = {
    Enter: () => (active < 0 ? submit() : options[active].choose()),
    ArrowDown: () => move(1),
    ArrowUp: () => move(-1),
    Escape: () => (options.length ? close() : field.blur()),
  };
  field.addEventListener("keydown", (event) => {
    if (event.isComposing || !Object.hasOwn(keys, event.key)) return;
    event.preventDefault();
    keys[event.key]();
  });
  field.addEventListener("input", () => {
    clearTimeout(timer);
    if (active >= 0) offer(options);
    if (!field.value && readAddress().parameters.get("q")) submit();
    else timer = setTimeout(suggest, DELAY_MS);
  });
  field.addEventListener("click", suggest);
  field.addEventListener("blur", close);
  list.addEventListener("mousedown", (event) => event.preventDefault()); // the field keeps the focus
  close();
  const show = () => {
    if (document.activeElement !== field || readAddress().parameters.has("q"))
      field.value = readAddress().parameters.get("q") ?? "";
  };
  const element = h("div", { class: "search", role: "search" }, drawIcon("search"), field, list);
  return { element, field, show };
}
