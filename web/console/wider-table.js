// A table of the node, with what a spreadsheet wants besides: the time as one, and the words of what was chosen. The columns of the node stay in their order, and these stand behind them. Pure.

import { escapeAfterCommas, escapeText } from "./csv-escape.js";

/** What parts the cells of a row: where numbers have a decimal comma, Excel wants semicolons, and shows a table with commas as a single column. */
const separatorOf = (language) => (new Intl.NumberFormat(language).format(0.5).includes(",") ? ";" : ",");

/** A time that spreadsheets know as one in every language, UTC: `2026-12-21 16:39:36`. */
function timeOf(at) {
  const time = new Date(at === "" ? NaN : Number(at));
  return Number.isNaN(time.getTime()) ? "" : time.toISOString().slice(0, 19).replace("T", " ");
}

/** What was chosen of a question, in its words, or in their own. */
function wordsOf({ id, choices }, data) {
  // Any JSON may arrive as an answer, and `String` throws for some objects.
  const plain = (value) => (typeof value === "string" ? value : JSON.stringify(value));
  const word = (chosen) => plain((chosen === "other" && data[`${id}.other`]) || choices.find((one) => one.id === chosen)?.words || chosen);
  const answer = Object.hasOwn(data, id) ? data[id] : null;
  return [answer ?? []].flat().map(word).join(", ");
}

/** The cells of a record. */
function cellsOf(record) {
  const cells = `,${record}`.matchAll(/,(?:"([^"]*(?:""[^"]*)*)"|([^,]*))/g);
  return [...cells].map(([, quoted, plain]) => plain ?? quoted.replaceAll('""', '"'));
}

const quoted = (cell) => (/[",;\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);

const JSON_COLUMNS = ["data", "attributes"];

/** A number with a decimal point. */
const POINTED = /^-?\d*\.\d+(?:e[+-]?\d+)?$/i;

function read(data) {
  try {
    return Object(JSON.parse(data));
  } catch {
    return {};
  }
}

export class WiderTable {
  #asked;
  #chosen;
  #separator;
  /** What the node's columns are called, once they are known. */
  #names = null;
  /** The beginning of a record whose end has not come. */
  #rest = "";

  /** `asked`: the questions that are answered in it, as `questionsOf` gives them; `language`: of whoever opens it, by default that of the browser. */
  constructor(asked = [], language = undefined) {
    this.#separator = separatorOf(language);
    this.#asked = asked;
    this.#chosen = asked.filter(({ choices }) => choices?.length > 0);
  }

  /** Takes the next part of the node's table, and gives what is whole by then. */
  take(text) {
    const lines = (this.#rest + text).split("\r\n");
    const last = lines.pop();
    const records = [];
    let open = [],
      isQuoted = false;
    for (const line of lines) {
      open.push(line);
      // What people wrote may have breaks of its own.
      if (line.split('"').length % 2 === 0) isQuoted = !isQuoted;
      if (isQuoted) continue;
      records.push(`${this.#wider(open.join("\r\n"))}\r\n`);
      open = [];
    }
    this.#rest = [...open, last].join("\r\n");
    return records.join("");
  }

  /** Gives what is left, where the last line has no end. */
  end() {
    return this.#rest === "" ? "" : this.#wider(this.#rest);
  }

  #wider(record) {
    const cells = cellsOf(record);
    const all = this.#names === null ? this.#head(cells) : this.#row(cells);
    const safe = this.#separator === ";" ? all.map((cell, index) => escapeAfterCommas(cell, JSON_COLUMNS.includes(this.#names[index]))) : all;
    return safe.map(quoted).join(this.#separator);
  }

  #head(names) {
    this.#names = names;
    return [...names, "time (UTC)", ...this.#chosen.map(({ id }) => `${id} in words`)];
  }

  #row(cells) {
    const cell = (name) => cells[this.#names.indexOf(name)] ?? "";
    const data = this.#asked.length > 0 ? read(cell("data")) : {};
    const more = [timeOf(cell("at")), ...this.#chosen.map((one) => escapeText(wordsOf(one, data)))];
    return [...(this.#separator === ";" ? this.#withCommas(cells, data) : cells), ...more];
  }

  /** The same with a decimal comma in answers that are numbers: where that is usual, Excel takes 3.5 for a day in May. What people wrote as text stays as it is. */
  #withCommas(cells, data) {
    const all = [...cells];
    for (const { id, input } of this.#asked) {
      // A question that is called as one of the node's own columns.
      const other = this.#names.indexOf(`data.${id}`);
      const index = other === -1 ? this.#names.indexOf(id) : other;
      const isNumber = input === "number" || typeof data[id] === "number";
      if (isNumber && POINTED.test(all[index])) all[index] = all[index].replace(".", ",");
    }
    return all;
  }
}
