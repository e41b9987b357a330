// Decodes an uploaded list of users in the encodings that spreadsheets save.

import { bytes as byteSize } from "./format.js";
import { InputError } from "./parse-input.js";

/** The list is parsed in the page's memory. This size holds about 500,000 UUIDs. */
export const FILE_MAX_BYTES = 20_000_000;

const SAVE_AS_CSV = "save the sheet as CSV and upload that file";
/** The first bytes of files that cannot be read, as Latin-1. */
const SIGNATURES = [
  ["PK\x03\x04", `is a workbook or ZIP archive; ${SAVE_AS_CSV}`],
  ["\xd0\xcf\x11\xe0", `is an Excel workbook; ${SAVE_AS_CSV}`],
  ["%PDF-", `is a PDF document; ${SAVE_AS_CSV}`],
  ["\x1f\x8b", "is compressed; extract it and upload the CSV file"],
  ["\xff\xfe\0\0", "is encoded as UTF-32; save it as UTF-8"],
  ["\0\0\xfe\xff", "is encoded as UTF-32; save it as UTF-8"],
];
const CONTROL = /(?![\t\n\f\r\x80-\x9f])\p{Cc}/u;
/** DOS programs end a text file with this character. */
const END_OF_FILE = "\x1a";

/**
 * Throws an `InputError` if the file is too large, empty or not text.
 * @param {File} file
 * @returns {Promise<{text: string, encoding: string}>}
 */
export async function readListFile(file) {
  const rejected = (/** @type {string} */ reason) => new InputError(`${file.name} ${reason}`);
  if (file.size > FILE_MAX_BYTES) {
    const fix = "remove the other columns, split it, or use engage campaign add --file";
    throw rejected(`is larger than ${byteSize(FILE_MAX_BYTES)}; ${fix}`);
  }
  const bytes = new Uint8Array(await file.arrayBuffer());
  const start = String.fromCharCode(...bytes.subarray(0, 8));
  const known = SIGNATURES.find(([signature]) => start.startsWith(signature));
  if (known) throw rejected(known[1]);
  const declared = declaredEncoding(start, bytes);
  const encoding = declared ?? (decode(bytes, "UTF-8") === null ? "Windows-1252" : "UTF-8");
  const decoded = decode(bytes, encoding);
  if (decoded === null) throw rejected(`is not valid ${encoding} text; ${SAVE_AS_CSV}`);
  const text = decoded.endsWith(END_OF_FILE) ? decoded.slice(0, -1) : decoded;
  if (CONTROL.test(text)) throw rejected(`is not a text file; ${SAVE_AS_CSV}`);
  if (text.trim() === "") throw rejected("is empty");
  return { text, encoding };
}

/**
 * Returns the encoding that a byte order mark names. Without one, UTF-16 shows in the zero bytes of ASCII characters.
 * @param {string} start
 * @param {Uint8Array} bytes
 */
function declaredEncoding(start, bytes) {
  if (start.startsWith("\xef\xbb\xbf")) return "UTF-8";
  if (start.startsWith("\xff\xfe")) return "UTF-16LE";
  if (start.startsWith("\xfe\xff")) return "UTF-16BE";
  const sample = bytes.subarray(0, 1_024);
  const isMostlyZero = (/** @type {number} */ parity) =>
    sample.filter((byte, index) => byte === 0 && index % 2 === parity).length > sample.length / 4;
  if (isMostlyZero(1)) return "UTF-16LE";
  return isMostlyZero(0) ? "UTF-16BE" : null;
}

/**
 * Returns null if the bytes are not valid in the encoding.
 * @param {Uint8Array} bytes
 * @param {string} encoding
 */
function decode(bytes, encoding) {
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}
