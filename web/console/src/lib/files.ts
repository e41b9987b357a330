import { formatBytes } from "./format";

const ENCODING_BY_MARK: Record<string, string> = { "255,254": "utf-16le", "254,255": "utf-16be" };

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

/** Reads an uploaded file in UTF-8, or in UTF-16 with a byte order mark. */
export async function readTextFile(file: File, maxBytes: number): Promise<string> {
  if (file.size > maxBytes) throw new Error(`${file.name} is larger than ${formatBytes(maxBytes)}.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = ENCODING_BY_MARK[bytes.subarray(0, 2).join()] ?? "utf-8";
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new Error(`${file.name} is not valid ${encoding.toUpperCase()}. Save it as UTF-8.`, { cause });
  }
  if (text.trim() === "") throw new Error(`${file.name} is empty.`);
  return text;
}
