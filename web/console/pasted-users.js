// Finds the user IDs in a pasted or uploaded list: its header, its ID column, and the rows that are not users.

import { isLike } from "./laid-over.js";
import { doubtReason, isUniform, looksLikeId, ROUNDED, shapeOf, skipReason, usualShape } from "./list-checks.js";
import { readTable } from "./list-table.js";

/**
 * @typedef {object} Finding The rows that were left out or are in doubt for one reason.
 * @property {string} reason A key of `SKIPS` or `DOUBTS`.
 * @property {number} count
 * @property {{number: number, text: string}[]} examples
 *
 * @typedef {object} Choices
 * @property {string} column The index of the ID column, `all` if every cell is an ID, or empty if the user must choose.
 * @property {boolean} isHeader Whether the row at `top` is a header.
 * @property {Record<string, string>} decisions `add` or `skip` for each reason of doubt.
 *
 * @typedef {object} Source
 * @property {string} text
 * @property {{name: string, encoding?: string, error?: string} | null} file `encoding` is set once it has been read.
 * @property {number} top The index of the row that is, or could be, the header.
 * @property {number[]} filled The indexes of the columns that are not empty.
 * @property {{value: string, label: string}[]} columns The columns to choose from. Empty for a plain list.
 * @property {{rival?: number} | null} guess Set if the first column is used for lack of a header. `rival` is the index
 *   of another column that looks like IDs.
 * @property {Partial<Choices>} picked The choices that the user has made.
 *
 * @typedef {object} Result
 * @property {string[]} ids Without duplicates. Includes rows in doubt until the user decides to skip them.
 * @property {number} repeated
 * @property {string | null} shortened An ID that a spreadsheet has rounded.
 * @property {string | null} fault Why the list cannot be used.
 * @property {Finding[]} skipped
 * @property {Finding[]} doubts
 *
 * @typedef {import("./list-table.js").Table & Source & Choices} Input
 * @typedef {Input & Result} UserList
 */

/**
 * Headers of an ID column, the most likely first, reduced to letters and digits. A bare `id` may belong to an order or
 * a visit, so it ranks below the headers that name a user. `engage campaign add` uses the same list.
 */
const NAMES = [
  "userid",
  "userids",
  "uid",
  "benutzerid",
  "nutzerid",
  "idutilisateur",
  "identifiant",
  "iddeusuario",
  "idutente",
  "gebruikersid",
  "externalid",
  "user",
  "users",
  "benutzer",
  "nutzer",
  "utilisateur",
  "usuario",
  "utente",
  "gebruiker",
  "utilizador",
  "usuário",
  "customerid",
  "customernumber",
  "kundenid",
  "kundennr",
  "kundennummer",
  "clientid",
  "idclient",
  "nclient",
  "numéroclient",
  "numérodeclient",
  "codeclient",
  "idcliente",
  "ncliente",
  "nºcliente",
  "númerodecliente",
  "códigodecliente",
  "codicecliente",
  "numerocliente",
  "númerodocliente",
  "códigodocliente",
  "klantid",
  "klantnr",
  "klantnummer",
  "memberid",
  "personid",
  "id",
  "ids",
  "username",
  "login",
  "benutzername",
  "nutzername",
  "nomdutilisateur",
  "nombredeusuario",
  "nomeutente",
  "gebruikersnaam",
  "nomedeutilizador",
  "nomedeusuário",
  "email",
  "emailaddress",
  "mail",
  "emailadresse",
  "mailadresse",
  "adresseemail",
  "adressemail",
  "courriel",
  "correo",
  "correoelectrónico",
  "correoelectronico",
  "indirizzoemail",
  "emailadres",
  "mailadres",
  "endereçodeemail",
  "correioeletrónico",
  "customer",
  "kunde",
  "client",
  "cliente",
  "klant",
  "member",
  "person",
];
/** The columns of all our own exports. The first holds the IDs, even if a question is named `user_id`. */
const OURS = ["user", "step", "at", "data"];
/** Headers that also occur as values, for example as a role or a country code. */
const COMMON_WORDS = new Set(
  `user users benutzer nutzer utilisateur usuario utente gebruiker utilizador usuário id login email mail customer kunde
  client cliente klant member person`.split(/\s+/),
);
/** The end of a header like `distinct_id` or `account_ref`. */
const ID_SUFFIX = /((?<!pa|val)id|ref|key)$/;
/** The number of rows in which a header is looked for. */
const HEADER_ROWS_MAX = 30;
const EXAMPLES_MAX = 3;

/** @type {(cell: string) => string} */
const nameOf = (cell) => cell.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
/** @type {(row: string[]) => number} */
const widthOf = (row) => row.filter(Boolean).length;
/** @type {(header: string[]) => boolean} */
const isOurs = (header) => OURS.every((name) => header.includes(name));

/**
 * Returns the best ID header of a row and the columns that have it, or null. A weak header such as `email` competes
 * with headers such as `distinct_id`, whose columns follow its own.
 * @param {string[]} row
 */
function idHeader(row) {
  const names = row.map(nameOf);
  const name = (isOurs(names) ? OURS : NAMES).find((one) => names.includes(one));
  if (!name) return null;
  const all = [...names.keys()];
  const isWeak = NAMES.indexOf(name) > NAMES.indexOf("ids");
  const rivals = isWeak ? all.filter((index) => ID_SUFFIX.test(names[index])) : [];
  return { name, indexes: [...all.filter((index) => names[index] === name), ...rivals] };
}

/**
 * Finds the header row and its ID columns. A common word counts only if the rows around it fit a header.
 * @param {import("./list-table.js").Table} table
 */
function findHeader({ rows, numbers }) {
  // A single word may be a user's ID, and a single row that starts with an ID is data.
  if (rows.length === 1 && (rows[0].length === 1 || looksLikeId(rows[0][0]))) return undefined;
  const sample = rows.slice(0, HEADER_ROWS_MAX);
  const candidates = sample.flatMap((row, top) => {
    const header = idHeader(row);
    return header ? [{ ...header, top, row }] : [];
  });
  const fits = (/** @type {(typeof candidates)[number]} */ { top, row, indexes: [column] }) => {
    const isTitle = (/** @type {string[]} */ above) => widthOf(above) < widthOf(row) || /\s/.test(above.join(""));
    const isSetApart = widthOf(row) > 1 && numbers[top] > numbers[top - 1] + 1;
    const below = sample.slice(top + 1).filter((other) => !isLike(other, row));
    const [next = []] = below;
    const hasValues = row.some((cell, index) => /[\d@]/.test(cell) && shapeOf(cell) === shapeOf(next[index] ?? ""));
    const recurs = below.some((other) => other[column] === row[column]);
    return (isSetApart || sample.slice(0, top).every(isTitle)) && !hasValues && !recurs;
  };
  return candidates.find(({ name, row }) => !COMMON_WORDS.has(name) || isOurs(row)) ?? candidates.find(fits);
}

/**
 * Accepts the first column of a table without a header if it looks like IDs. It may repeat a value, unless another
 * column has distinct IDs.
 * @param {string[][]} rows
 * @param {number[]} filled
 * @returns {Source["guess"]}
 */
function guessFirstColumn(rows, [first, ...others]) {
  const valuesOf = (/** @type {number} */ column) => rows.map((row) => row[column]).filter(Boolean);
  const hasDistinctIds = (/** @type {number} */ column) => {
    const values = valuesOf(column);
    return values.every(looksLikeId) && new Set(values).size === values.length;
  };
  if (first !== 0 || !valuesOf(0).every(looksLikeId)) return null;
  const rival = others.find(hasDistinctIds);
  return rival === undefined || hasDistinctIds(0) ? { rival } : null;
}

/**
 * Reads a list. The user's choices for `before` stay as long as the first row does.
 * @param {string} text
 * @param {Pick<UserList, "rows" | "picked">} before
 * @returns {UserList}
 */
export function pasted(text, before = { rows: [], picked: {} }) {
  const table = readTable(text, (row) => idHeader(row) !== null && !row.some((cell) => /^\d+$|.@./.test(cell)));
  const { rows } = table;
  const header = findHeader(table);
  // Titles have a single cell, so an unknown header would be the first row with several.
  const firstWide = rows.slice(0, HEADER_ROWS_MAX).findIndex((row) => widthOf(row) > 1);
  const top = header?.top ?? Math.max(0, firstWide);
  const filled = filledColumns(rows, header?.top ?? 0);
  const isTable = filled.length > 1 && (rows.length > 1 || header !== undefined || !isUniform(rows[0]));
  const columnOf = (/** @type {number} */ index) => ({
    value: String(index),
    label: `column ${index + 1}: ${rows[top][index] ?? ""}`,
  });
  const columns = isTable ? filled.map(columnOf) : [];
  const known = header?.indexes.length === 1 ? String(header.indexes[0]) : "";
  const guess = isTable && !header ? guessFirstColumn(rows, filled) : null;
  const found = guess ? "0" : known;
  const choices = { column: isTable ? found : "all", isHeader: header !== undefined, decisions: {} };
  const { column, ...others } = isLike(before.rows[0], rows[0]) ? before.picked : {};
  const isOffered = column === "all" || columns.some(({ value }) => value === column);
  const input = { ...table, text, file: null, top, filled, columns, guess, picked: {}, ...choices };
  return chosen(input, isOffered ? { column, ...others } : others);
}

/**
 * @param {string[][]} rows
 * @param {number} first
 */
function filledColumns(rows, first) {
  /** @type {Set<number>} */
  const filled = new Set();
  for (let index = first; index < rows.length; index += 1) {
    for (let column = 0; column < rows[index].length; column += 1) if (rows[index][column] !== "") filled.add(column);
  }
  return [...filled].sort((one, other) => one - other);
}

/**
 * Applies the user's choices. Decisions on rows in doubt do not carry over to another column or header.
 * @param {Input} list
 * @param {Partial<Choices>} change
 * @returns {UserList}
 */
export function chosen(list, change = {}) {
  const choices = { decisions: {}, ...change };
  const input = { ...list, ...choices, picked: { ...list.picked, ...choices } };
  return { ...input, ...collect(input) };
}

/**
 * Returns the cells that should hold IDs, and the index of the row of each.
 * @param {Input} input
 */
function candidatesOf({ rows, column, isHeader, top }) {
  const values = [];
  const rowIndexes = [];
  for (let index = isHeader ? top + 1 : 0; index < rows.length && column !== ""; index += 1) {
    for (const value of column === "all" ? rows[index].filter(Boolean) : [rows[index][Number(column)] ?? ""]) {
      values.push(value);
      rowIndexes.push(index);
    }
  }
  return { values, rowIndexes };
}

/**
 * @param {Input} input
 * @returns {Result}
 */
function collect(input) {
  const { rows, numbers, column, isHeader, top, decisions, broken } = input;
  /** @type {Result} */
  const result = { ids: [], repeated: 0, shortened: null, fault: broken, skipped: [], doubts: [] };
  /** @type {(findings: Finding[], reason: string, index: number, cells: string[]) => void} */
  const record = (findings, reason, index, cells) => {
    let finding = findings.find((one) => one.reason === reason);
    if (!finding) {
      finding = { reason, count: 0, examples: [] };
      findings.push(finding);
    }
    finding.count += 1;
    if (finding.count > EXAMPLES_MAX) return;
    finding.examples.push({ number: numbers[index], text: cells.filter(Boolean).join(", ") });
  };
  const header = isHeader ? rows[top] : undefined;
  for (let index = 0; header && index <= top; index += 1) {
    record(result.skipped, index < top ? "title" : "header", index, rows[index]);
  }
  const { values, rowIndexes } = candidatesOf(input);
  const present = values.filter(Boolean);
  const usual = usualShape(present);
  const width = header && column !== "all" ? header.length : Infinity;
  // Our own exports hold only users, whatever their IDs look like.
  const isExport = header !== undefined && isOurs(header) && header[Number(column)] === "user";
  const ids = new Set();
  let isFirst = !header;
  for (const [position, id] of values.entries()) {
    const index = rowIndexes[position];
    const row = column === "all" ? [id] : rows[index];
    const isRepeatedHeader = header?.[0] === rows[index][0] && isLike(header, rows[index]);
    const skip = isRepeatedHeader ? "header" : skipReason(id, row, usual);
    if (skip && !(isExport && skip === "total")) {
      record(result.skipped, skip, index, row);
      continue;
    }
    if (id.includes("\n")) result.fault ??= `missing quote in row ${numbers[index]}, near ${id.split("\n")[0]}`;
    if (ROUNDED.test(id)) result.shortened ??= id;
    const isLast = position === values.length - 1;
    const reason = doubtReason(id, row, { usual, count: present.length, width, isFirst, isLast });
    const doubt = isExport && reason !== "rounded" ? null : reason;
    // A title may have more titles and a header below it.
    isFirst &&= doubt === "header" && index < HEADER_ROWS_MAX;
    if (doubt) record(result.doubts, doubt, index, [id]);
    if (doubt && decisions[doubt] === "skip") continue;
    if (ids.has(id)) result.repeated += 1;
    ids.add(id);
  }
  return { ...result, ids: [...ids] };
}

/**
 * Returns the form field that keeps the list from being sent and the reason, or null. An empty list is valid.
 * @param {UserList} list
 */
export function listProblem({ text, file, fault, column, doubts, decisions, ids }) {
  if (file && !file.encoding) return { field: "file", message: file.error ?? `${file.name} has not been read yet` };
  if (text.trim() === "") return null;
  const source = file ? "file" : "users";
  if (fault) return { field: source, message: fault };
  if (column === "") {
    return { field: "column", message: "the list has several columns; choose the one with the user IDs" };
  }
  const open = doubts.find(({ reason }) => !decisions[reason]);
  if (open) return { field: `doubt.${open.reason}`, message: "choose whether these rows are users" };
  return ids.length === 0 ? { field: source, message: "the list contains no user IDs" } : null;
}
