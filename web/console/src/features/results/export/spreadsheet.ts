// Adapts the node's CSV for spreadsheets. The node's columns keep their order, and readable ones follow them.
// Only the page stays last.

import Papa from "papaparse";
import { toCsv } from "@/lib/csv";
import { fieldsOf, formatAnswer, own, PAGE, type ResultQuestion } from "../questions/model";

export interface SheetOptions {
  questions: ResultQuestion[];
  /** The titles of a tour's stops. */
  stops: string[];
  /** Adds no columns. */
  keepsColumns?: boolean;
  /** Defaults to the browser's locale. */
  locale?: string;
}

const BYTE_ORDER_MARK = "\ufeff";
const NEWLINE = "\r\n";
const DECIMAL = /^-?\d*\.\d+(?:e[+-]?\d+)?$/i;
const NEGATIVE_NUMBER = /^-(?:\d+[.,]?\d*|[.,]\d+)(?:e[+-]?\d+)?$/i;
const JSON_COLUMNS = ["data", "attributes"];

/** Returns the length of the complete records at the start of `text`. */
function completeLength(text: string): number {
  let length = 0;
  let isQuoted = false;
  for (let index = 0; index < text.length; index += 1) {
    if (text[index] === '"') isQuoted = !isQuoted;
    else if (text[index] === "\n" && !isQuoted) length = index + 1;
  }
  return length;
}

async function* readRows(response: Response, onProgress: (bytes: number) => void): AsyncGenerator<string[][]> {
  const reader = response.body?.getReader();
  if (!reader || !response.headers.get("content-type")?.startsWith("text/csv"))
    throw new Error("the response is not CSV");
  const decoder = new TextDecoder();
  let text = "";
  let bytes = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    text += decoder.decode(chunk.value, { stream: true });
    const length = completeLength(text);
    yield Papa.parse<string[]>(text.slice(0, length), { delimiter: ",", newline: NEWLINE, skipEmptyLines: true }).data;
    text = text.slice(length);
    bytes += chunk.value.length;
    onProgress(bytes);
  }
  if (text !== "") throw new Error("the last row is incomplete");
}

/** Returns the fields of the data in a cell. A client can send any data, including text that only looks like JSON. */
function parseFields(cell: string): Record<string, unknown> {
  if (!cell.startsWith("{")) return {};
  try {
    return fieldsOf(JSON.parse(cell));
  } catch {
    return {};
  }
}

/** Returns the index of a question's column, or -1. Only an export of responses has such columns. */
function columnOf({ key }: ResultQuestion, header: string[]): number {
  if (!header.includes("attributes")) return -1;
  // The node adds the prefix if one of its own columns has the question's name.
  return header.indexOf(header.includes(`data.${key}`) ? `data.${key}` : key);
}

function extendHeader(header: string[], { questions, stops }: SheetOptions): string[] {
  const texts = questions.filter((question) => "choices" in question).map(({ key }) => `${key} in words`);
  return [...header, "time (UTC)", ...texts, ...(stops.length > 0 ? ["last finished stop"] : [])];
}

function extendRow(
  row: string[],
  header: string[],
  { questions, stops }: SheetOptions,
  hasDecimalComma: boolean,
): string[] {
  const cell = (name: string): string => row[header.indexOf(name)] ?? "";
  const data = questions.length > 0 ? parseFields(cell("data")) : {};
  const cells = [...row, cell("at") && new Date(Number(cell("at"))).toISOString().slice(0, 19).replace("T", " ")];
  for (const question of questions) {
    const index = columnOf(question, header);
    const value = row[index];
    const isNumber = (question.type === "text" && question.isNumber) || typeof own(data, question.id) === "number";
    // In these locales, Excel reads 3.5 as a day in May.
    if (hasDecimalComma && isNumber && value && DECIMAL.test(value)) cells[index] = value.replace(".", ",");
    if (!("choices" in question)) continue;
    // Unlike `data`, the question's column follows moved buttons and reused IDs.
    const answers = value === undefined ? data : { ...data, [question.id]: value.split(", ") };
    cells.push(formatAnswer(question, answers));
  }
  if (stops.length > 0) cells.push(stops[Number(cell("step")) - 1] ?? "");
  return cells;
}

const findJsonColumns = (header: string[]): number[] =>
  header.flatMap((name, index) => (JSON_COLUMNS.includes(name) ? index : []));

/** Converts an export while it downloads. Fails if the stream is aborted, so that no partial file is saved. */
export async function toSpreadsheet(
  response: Response,
  options: SheetOptions,
  onProgress: (bytes: number) => void,
): Promise<Blob> {
  // Excel expects semicolons wherever numbers have a decimal comma.
  const hasDecimalComma = (0.5).toLocaleString(options.locale).includes(",");
  const delimiter = hasDecimalComma ? ";" : ",";
  const parts: BlobPart[] = [BYTE_ORDER_MARK];
  let header: string[] | undefined;
  function convert(row: string[]): string[] {
    header ??= row;
    if (options.keepsColumns) return row;
    const cells = row === header ? extendHeader(row, options) : extendRow(row, header, options, hasDecimalComma);
    if (header.at(-1) === PAGE) cells.push(...cells.splice(header.length - 1, 1));
    return cells;
  }
  for await (const rows of readRows(response, onProgress)) {
    if (rows.length === 0) continue;
    const converted = rows.map(convert);
    const jsonColumns = header ? findJsonColumns(header) : [];
    const csv = toCsv(converted, { delimiter, jsonColumns, isSignedNumber: (cell) => NEGATIVE_NUMBER.test(cell) });
    // The browser can move blobs to disk, but keeps strings in memory.
    parts.push(new Blob([csv, NEWLINE]));
  }
  return new Blob(parts, { type: "text/csv" });
}
