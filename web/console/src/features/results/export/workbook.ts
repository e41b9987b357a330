// Receives an Excel workbook from the node, and checks that it is complete.

export const WORKBOOK = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/** A workbook is a ZIP file, whose last record has this size and signature. */
const ZIP_END_BYTES = 22;
const ZIP_END_SIGNATURE = "PK\x05\x06";

/** Fails unless the whole file arrives, so that no partial file is saved. */
export async function readWorkbook(response: Response, onProgress: (bytes: number) => void): Promise<Blob> {
  const reader = response.body?.getReader();
  // During an upgrade, an older node responds with JSON lines.
  if (!reader || response.headers.get("content-type") !== WORKBOOK) {
    await reader?.cancel();
    throw new Error("this server cannot write spreadsheets yet; hint: export CSV instead");
  }
  const parts: Blob[] = [];
  let bytes = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    // The browser can move blobs to disk, but keeps arrays in memory.
    parts.push(new Blob([chunk.value]));
    bytes += chunk.value.length;
    onProgress(bytes);
  }
  const file = new Blob(parts, { type: WORKBOOK });
  // A proxy can turn an aborted response into one that ends normally.
  const end = await file.slice(-ZIP_END_BYTES).text();
  if (!end.startsWith(ZIP_END_SIGNATURE)) throw new Error("the download was interrupted");
  return file;
}
