import { formatBytes } from "./format";

/** Returns an ID as part of a file name. */
export const safeName = (id: string): string => id.replace(/[^\p{L}\p{N}._-]+/gu, "-").slice(0, 80);

/** Saves a file in the browser's downloads. */
export function saveFile(name: string, content: Blob): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  // The download starts asynchronously.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Reads an uploaded file in UTF-8, in UTF-16 with a byte order mark, or else in Windows-1252. */
export async function readTextFile(file: File, maxBytes: number): Promise<string> {
  if (file.size > maxBytes) throw new Error(`${file.name} is larger than ${formatBytes(maxBytes)}.`);
  const text = decode(new Uint8Array(await file.arrayBuffer()));
  if (text.includes("\0")) throw new Error(`${file.name} is not a text file.`);
  if (text.trim() === "") throw new Error(`${file.name} is empty.`);
  return text;
}

function decode(bytes: Uint8Array): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder("utf-16le").decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder("utf-16be").decode(bytes);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("windows-1252").decode(bytes);
  }
}
