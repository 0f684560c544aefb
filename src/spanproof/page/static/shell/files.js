// Files: one that is chosen or dropped on the page opens alone, beside the server's own data.

import { addressOf, navigate } from "../kit/address.js";
import { fill, h } from "../kit/dom.js";
import { plural } from "../kit/format.js";
import { drawIcon } from "../kit/icons.js";
import { showMessage } from "../kit/messages.js";
import { drawError, drawNotes, drawSelect, drawWaiting } from "../kit/parts.js";

/** @import { Server } from "../data/server.js" */

const TOO_MANY = 409;
const picker = h("input", { type: "file", multiple: true, hidden: true });
let isAdding = false; // whether the picker's files join the data that is shown

/** @param {boolean} toAdd */
export function pickFiles(toAdd) {
  isAdding = toAdd;
  picker.click();
}

/**
 * Several files are opened together. Without any, the sample is. The oldest makes room.
 * @param {Server} server
 * @param {File[]} files
 */
export async function openFiles(server, [first, ...others]) {
  showMessage(drawWaiting(`Reading ${first?.name ?? "the sample"}`), true);
  try {
    const { id } = await server.openFile(first).catch(async (error) => {
      if (error.cause !== TOO_MANY) throw error;
      const { files } = await server.listFiles();
      await server.closeFile(files.filter((file) => file.id !== server.fileId)[0].id);
      return server.openFile(first);
    });
    const home = `${server.home}files/${id}/`;
    for (const file of others)
      await server.importFile(file, home).catch(async (error) => {
        await server.closeFile(id);
        throw error;
      });
    location.assign(home);
  } catch (error) {
    showMessage(drawError(error, "Not opened: "), true);
  }
}

/**
 * @param {Server} server
 * @param {File[]} files
 */
async function addFiles(server, files) {
  const results = [];
  for (const file of files) {
    showMessage(drawWaiting(`Reading ${file.name}`), true);
    results.push(
      await server.importFile(file).then(
        (imported) => describeImport("Added", file.name, imported),
        (error) => drawError(error, "Not added: "),
      ),
    );
  }
  showMessage(
    results,
    results.some((one) => one.matches(":has(p), p")),
  );
  navigate(addressOf("findings"));
}

/**
 * @param {string} verb
 * @param {string} name
 * @param {Doc.Imported} imported
 */
function describeImport(verb, name, { format, spans, log_records, data_points, notes }) {
  const amounts = [
    plural(spans, "span"),
    log_records && plural(log_records, "log record"),
    data_points && plural(data_points, "data point"),
  ];
  const text = `${verb} ${amounts.filter(Boolean).join(", ")} from ${name} (${format}).`;
  return h("div", "", text, drawNotes(notes));
}

/** The choice between the server's data and the open files. @param {Server} server */
export function createFiles(server) {
  picker.addEventListener("change", () => {
    const files = [...(picker.files ?? [])];
    picker.value = "";
    if (files.length) (isAdding ? addFiles : openFiles)(server, files);
  });
  for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
    addEventListener(type, (event) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      document.body.classList.toggle("dropping", type === "dragover");
      if (type === "drop" && event.dataTransfer.files.length)
        openFiles(server, [...event.dataTransfer.files]);
    });
  }
  if (location.search === "?closed") {
    history.replaceState(null, "", server.home);
    showMessage("That link leads into a file that was closed. Open the file again.", true);
  }
  const element = h("div", "files", picker);
  const show = (/** @type {Doc.OpenFiles} */ { files }) => {
    if (!files.length) return;
    const open = files.find((file) => file.id === server.fileId);
    /** @type {[string, string][]} */
    const options = files.map((file) => [`files/${file.id}/`, file.name]);
    const chosen = open ? `files/${open.id}/` : "";
    const select = drawSelect("Data", [["", "Live data"], ...options], chosen, (path) =>
      location.assign(server.home + path),
    );
    select.classList.toggle("active", Boolean(open));
    const click = () =>
      server.closeFile(open?.id ?? "").then(
        () => location.replace(server.home),
        (error) => showMessage(drawError(error), true),
      );
    const closing = {
      class: "bare",
      title: "Close this file",
      "aria-label": "Close this file",
      click,
    };
    fill(element, picker, select, open && h("button", closing, drawIcon("close")));
    if (open?.imported.notes.length)
      showMessage(describeImport("Read", open.name, open.imported), true);
  };
  server.listFiles().then(show, () => {});
  return element;
}
