/** Returns the 32-bit FNV-1a hash of a text, in base 36. */
export function hashText(text: string): string {
  const bytes = new TextEncoder().encode(text);
  return (bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5) >>> 0).toString(36);
}
