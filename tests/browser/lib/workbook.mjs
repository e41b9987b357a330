// Reads the first sheet of an exported workbook.

import { inflateRawSync } from "node:zlib";

const ENTITIES = { "&amp;": "&", "&lt;": "<", "&gt;": ">" };

/** Returns the text of a file in a ZIP archive. The offsets are those of the ZIP format's records. */
function unzip(archive, name) {
  const entry = archive.lastIndexOf(name) - 46;
  const header = archive.readUInt32LE(entry + 42);
  const start = header + 30 + archive.readUInt16LE(header + 26) + archive.readUInt16LE(header + 28);
  return inflateRawSync(archive.subarray(start, start + archive.readUInt32LE(entry + 20))).toString();
}

function cellsOf(row) {
  const cells = [];
  for (const [, column, attributes, content] of row.matchAll(/<c r="([A-Z])\d+"([^>]*)>(?:<[^/>]+>)+([^<]*)/g)) {
    const isText = attributes.includes("inlineStr");
    cells[column.charCodeAt(0) - 65] = isText ? content.replace(/&\w+;/g, (entity) => ENTITIES[entity]) : Number(content);
  }
  return Array.from(cells, (cell) => cell ?? null);
}

/** Returns the rows of up to 26 columns. A time is a number, and an empty cell is null. */
export const rowsOf = (file) => unzip(file, "xl/worksheets/sheet1.xml").split("<row ").slice(1).map(cellsOf);
