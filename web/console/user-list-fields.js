// The fields for a list of users: a text area or an uploaded file, the column chooser, and a preview of what was read.

import { h } from "./dom.js";
import { check, control, controlOf, select } from "./field.js";
import { exact, list, people, plural } from "./format.js";
import { DOUBTS, SKIPS } from "./list-checks.js";
import { readListFile } from "./list-file.js";
import { InputError } from "./parse-input.js";
import { chosen, pasted } from "./pasted-users.js";

/**
 * @typedef {import("./pasted-users.js").UserList} UserList
 * @typedef {import("./pasted-users.js").Finding} Finding
 * @typedef {(list: UserList) => void} Change
 * @typedef {{control: string, said: string} | null} Fault
 */

const NAMED_MAX = 5;
const PREVIEW_ROWS = 5;
const PREVIEW_COLUMNS = 8;
const CELL_MAX_CHARS = 40;

/** @type {File | null} The file that is being read. Any other result is outdated. */
let pendingFile = null;

/** @type {(text: string) => string} */
const shorten = (text) => (text.length > CELL_MAX_CHARS ? `${text.slice(0, CELL_MAX_CHARS)}…` : text);

/** @type {(name: string, label: string, fault: Fault, props: Record<string, unknown>) => unknown} */
const field = (name, label, fault, props) => control(name, label, fault, /** @type {never} */ (props));

/**
 * @param {string} label
 * @param {UserList} users
 * @param {Change} change
 * @param {Fault} fault
 */
export function userListFields(label, users, change, fault) {
  const { text, file, columns, column, isHeader, rows, top, numbers } = users;
  const choices = [
    ["", "choose…"],
    ...columns.map((one) => [one.value, shorten(one.label)]),
    ["all", "all columns: each cell is an ID"],
  ];
  const headerLabel = top === 0 ? "The first line is a header" : `Row ${numbers[top]} is a header`;
  const oninput = (/** @type {{target: HTMLTextAreaElement}} */ event) => {
    pendingFile = null;
    change(pasted(event.target.value, users));
  };
  const hint = "User IDs: one per line, comma-separated, or pasted from a spreadsheet";
  return [
    !file?.encoding &&
      field("users", label, fault, { element: "textarea", isWhole: true, rows: 5, hint, value: text, oninput }),
    fileField(users, change, fault),
    columns.length > 0 &&
      select("column", "User ID column", fault, {
        choices,
        value: column,
        change: (/** @type {string} */ value) => change(chosen(users, { column: value })),
      }),
    (rows.length > 1 || isHeader) &&
      check("header", headerLabel, isHeader, (/** @type {boolean} */ value) =>
        change(chosen(users, { isHeader: value })),
      ),
    (columns.length > 0 || file?.encoding) && rows.length > 0 && previewTable(users),
    users.doubts.map((doubt) => doubtField(users, doubt, change, fault)),
    summary(users, fault),
  ];
}

/**
 * @param {UserList} users
 * @param {Change} change
 * @param {Fault} fault
 */
function fileField(users, change, fault) {
  const { file } = users;
  const id = controlOf("file");
  // Pasted text stays until a file has been read successfully.
  const withoutFile = () => (file?.encoding ? pasted("") : { ...users, file: null });
  const onchange = async (/** @type {{target: HTMLInputElement}} */ { target: input }) => {
    const picked = input.files?.[0];
    if (!picked) return;
    // Without this, choosing the same file again after correcting it would fire no event.
    input.value = "";
    const before = withoutFile();
    pendingFile = picked;
    change({ ...before, file: { name: picked.name } });
    const next = await load(picked, before);
    if (pendingFile !== picked) return;
    pendingFile = null;
    if (input.isConnected) change(next);
  };
  const remove = () => {
    pendingFile = null;
    change(withoutFile());
    document.getElementById(id)?.focus();
  };
  const error = fault?.control === id ? fault.said : file?.error;
  const status = file && (file.encoding ? `${file.name}, read as ${file.encoding}` : `Reading ${file.name}…`);
  return h(
    "div",
    { class: "whole upload", key: "file" },
    h("input", { id, type: "file", onchange, "aria-describedby": `${id}-hint ${id}-said`, key: "input" }),
    h("label", { for: id, key: "label" }, "Upload a file…"),
    h("span", { class: "hint", id: `${id}-hint`, key: "hint" }, (!file?.error && status) || "CSV, TSV or text"),
    file && h("button", { type: "button", class: "small quiet", onclick: remove, key: "remove" }, "Remove file"),
    h("p", { class: "bad", id: `${id}-said`, "aria-live": "polite", key: "said" }, error),
  );
}

/**
 * @param {File} file
 * @param {UserList} before
 * @returns {Promise<UserList>}
 */
async function load(file, before) {
  const { name } = file;
  try {
    const { text, encoding } = await readListFile(file);
    return { ...pasted(text), file: { name, encoding } };
  } catch (cause) {
    const error = cause instanceof InputError ? cause.message : `could not read ${name}: ${cause}`;
    return { ...before, file: { name, error } };
  }
}

/** @param {UserList} users */
function previewTable({ rows, numbers, columns, column, isHeader, top, filled }) {
  const first = isHeader ? top + 1 : 0;
  const shown = filled.filter((index, position) => position < PREVIEW_COLUMNS || String(index) === column);
  const classOf = (/** @type {number} */ index) => (column === "all" || column === String(index) ? "ids" : undefined);
  const head = shown.map((index) => {
    const name = (isHeader && rows[top][index]) || `Column ${index + 1}`;
    return h("th", { scope: "col", class: classOf(index) }, shorten(name));
  });
  const body = rows.slice(first, first + PREVIEW_ROWS).map((row, offset) => {
    const cells = shown.map((index) => h("td", { class: classOf(index) }, shorten(row[index] ?? "")));
    return h("tr", {}, h("th", { scope: "row" }, numbers[first + offset]), cells);
  });
  const hidden = [
    rows.length - first > PREVIEW_ROWS && plural(rows.length - first - PREVIEW_ROWS, "more row"),
    columns.length > shown.length && plural(columns.length - shown.length, "more column"),
  ].filter(Boolean);
  return h(
    "div",
    { class: "whole list-preview", key: "preview" },
    h(
      "div",
      { tabindex: 0, role: "region", "aria-label": "First rows of the list" },
      h("table", {}, h("thead", {}, h("tr", {}, h("th", { scope: "col" }, "Row"), head)), h("tbody", {}, body)),
    ),
    hidden.length > 0 && h("p", { class: "hint" }, `Not shown: ${list(hidden)}.`),
  );
}

/** @param {UserList} users */
function guessNote({ guess, picked, isHeader }) {
  if (!guess || picked.column !== undefined || isHeader) return null;
  const note = " The table has no header, so column 1 is used";
  if (guess.rival === undefined) return `${note}.`;
  return h("b", { class: "bad" }, `${note}, but column ${guess.rival + 1} also looks like IDs.`);
}

/** @param {Finding} finding */
function examplesOf({ examples, count }) {
  const named = examples.map(({ number, text }) => `row ${number} “${shorten(text)}”`);
  return list(count > named.length ? [...named, `${exact(count - named.length)} more`] : named);
}

/**
 * @param {UserList} users
 * @param {Finding} doubt
 * @param {Change} change
 * @param {Fault} fault
 */
function doubtField(users, doubt, change, fault) {
  const { reason, count } = doubt;
  const label = `${DOUBTS[/** @type {keyof typeof DOUBTS} */ (reason)]}: ${examplesOf(doubt)}`;
  return select(`doubt.${reason}`, label, fault, {
    isWhole: true,
    choices: [
      ["", "choose…"],
      ["skip", `leave out ${plural(count, "row")}`],
      ["add", `add as ${people(count)}`],
    ],
    value: users.decisions[reason] ?? "",
    change: (/** @type {string} */ value) =>
      change(chosen(users, { decisions: { ...users.decisions, [reason]: value } })),
  });
}

/**
 * @param {UserList} users
 * @param {Fault} fault
 */
function summary(users, fault) {
  const { text, ids, column, repeated, shortened, skipped, doubts, decisions } = users;
  const isUndecided = doubts.some(({ reason }) => !decisions[reason]);
  const question = column === "" ? "Choose the column with the user IDs." : isUndecided && "Decide on the rows above.";
  const isCounted = !question && !users.fault && ids.length > 0;
  const status = text.trim() === "" || users.fault ? "" : question || people(ids.length);
  const leftOut = skipped.map((one) => `${examplesOf(one)} (${SKIPS[/** @type {keyof typeof SKIPS} */ (one.reason)]})`);
  const rounded =
    ` A spreadsheet rounded some IDs, such as ${shortened}. Import that column as text and copy it again.`;
  return h(
    "p",
    { class: "hint whole found", key: "found" },
    // Only the number is announced while the user types.
    h("span", { role: "status" }, status),
    isCounted && `: ${list(ids, NAMED_MAX)}.`,
    isCounted && repeated > 0 && ` Duplicates ignored: ${exact(repeated)}.`,
    users.fault && fault?.said !== users.fault && h("span", { class: "bad" }, users.fault),
    isCounted && guessNote(users),
    shortened && h("b", { class: "bad" }, rounded),
    leftOut.length > 0 && h("span", { class: "left-out" }, `Left out: ${leftOut.join("; ")}.`),
  );
}
