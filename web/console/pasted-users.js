// Ids of people out of a text that somebody pasted: a line each, or parted by commas, or cut or saved from a spreadsheet, with quotes, a header and other columns. What can't be known is asked. Pure.

import { isLike } from "./laid-over.js";

/**
 * What a column with ids may be called, the likeliest first: letters and digits alone. A bare `id` may be that of an order or a visit: what says whose id it is comes before it, and behind it how
 * people log in, and where they are written to. `engage campaign add` knows the same.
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
/** Columns that answers and outcomes both have where they were saved here, that with the ids first. */
const OURS = ["user", "step", "at", "data"];
/** A long number, as spreadsheets shorten it for good. */
const SHORTENED = /^\d(?:\.\d+)?E\+\d+$/;
/** The comma in one that comes from where numbers have a decimal comma: it parts no cells. */
const DECIMAL_COMMA = /(?<=\b\d),(?=\d+E\+\d)/g;
/** What our own files put before a cell that a spreadsheet would take for a formula. */
const AS_TEXT = /^'(?=[=+\-@\t])/;

/**
 * Reads a text. `before`: what was read until now: what somebody has chosen of it stays while the first line does. `columns`: those to choose from, none where all of it is ids; `column`: the one
 * that is chosen, "all", or "" where somebody must choose; `isHeader`: the first line is none of the people; `picked`: which of the two somebody has chosen; `ids`: each once; `repeated`: how many
 * stood there again; `fault`: why there is nothing to go by.
 */
export function pasted(text, before = { rows: [], picked: {} }) {
  // Some programs say first which sign they put between cells.
  const plain = text
    .replace(/^\ufeff/, "")
    .replace(/\r\n?/g, "\n")
    .replace(/^sep=.\n/i, "")
    .replace(DECIMAL_COMMA, ".");
  const { rows, fault } = rowsOf(plain);
  const first = rows[0] ?? [];
  const names = first.map((cell) => cell.toLowerCase().replace(/[^\p{L}\p{N}]/gu, ""));
  // Our own tables have a column for whatever was asked, too.
  const known = OURS.every((name) => names.includes(name)) ? OURS : NAMES;
  // One word alone may be somebody's id.
  const named = rows.length > 1 || first.length > 1 ? names.indexOf(known.find((name) => names.includes(name))) : -1;
  const filled = filledOf(rows);
  const isTable = filled.length > 1 && (rows.length > 1 || named !== -1);
  const columns = isTable ? filled.map((index) => ({ value: String(index), label: `column ${index + 1}: ${first[index] ?? ""}` })) : [];
  const found = { text, rows, broken: fault, columns, column: isTable ? (named === -1 ? "" : String(named)) : "all", isHeader: named !== -1 };
  return chosen(found, isLike(before.rows[0], first) ? stillThere(before.picked, columns) : {});
}

/** What was chosen, without a column that has gone. */
function stillThere({ column, ...rest }, columns) {
  const isThere = column === "all" || columns.some(({ value }) => value === column);
  return isThere ? { column, ...rest } : rest;
}

/** The same with another column, or with the first line as a header or not. */
export function chosen(list, change = {}) {
  const { rows, column, isHeader, broken } = { ...list, ...change };
  const ids = new Set();
  let count = 0,
    shortened = null,
    fault = broken;
  // A list may have a million lines, and is read again with each key: no arrays in between.
  for (let line = isHeader ? 1 : 0; line < rows.length && column !== ""; line += 1) {
    const row = rows[line];
    for (let index = column === "all" ? 0 : Number(column); index < row.length; index += 1) {
      const id = row[index];
      if (id !== "") {
        ids.add(id);
        count += 1;
        if (SHORTENED.test(id)) shortened ??= id;
        if (id.includes("\n")) fault ??= `missing quote near ${id.split("\n")[0]}`;
      }
      if (column !== "all") break;
    }
  }
  return { ...list, ...change, picked: { ...list.picked, ...change }, ids: [...ids], repeated: count - ids.size, shortened, fault };
}

/** Which columns hold something. */
function filledOf(rows) {
  const filled = new Set();
  for (const row of rows) for (let index = 0; index < row.length; index += 1) if (row[index] !== "") filled.add(index);
  return [...filled].sort((one, other) => one - other);
}

/** The lines as cells, without empty ones. */
function rowsOf(text) {
  const sign = separatorOf(text);
  const form = new RegExp(` *"([^"]*(?:""[^"]*)*)" *(?=[${sign}\\n]|$)`, "y");
  const rows = [];
  let row = [],
    fault = null,
    index = 0;
  while (index <= text.length) {
    form.lastIndex = index;
    const quoted = form.exec(text);
    let end = index + (quoted?.[0].length ?? 0);
    if (!quoted) while (end < text.length && text[end] !== sign && text[end] !== "\n") end += 1;
    const plain = (quoted ? quoted[1].replaceAll('""', '"') : text.slice(index, end)).trim();
    if (!quoted && plain.startsWith('"')) fault ??= `unclosed quote: ${plain.slice(0, 40)}`;
    row.push(plain.replace(AS_TEXT, ""));
    index = end + 1;
    if (text[end] === sign) continue;
    if (row.some(Boolean)) rows.push(row);
    row = [];
  }
  return { rows, fault };
}

/** Cells are copied with tabs between them, and saved with commas, or with semicolons where a comma stands in numbers: the one that parts most lines. */
function separatorOf(text) {
  const lines = text
    .slice(0, 10_000)
    .replace(/"[^"]*"/g, "")
    .split("\n");
  const counted = ["\t", ";", ","].map((sign) => ({ sign, count: lines.filter((line) => line.includes(sign)).length }));
  return counted.reduce((best, one) => (one.count > best.count ? one : best)).sign;
}
