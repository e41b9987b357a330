// STUB
/** A card "Preview" with a desktop and phone switch. Without `lang`, it offers the languages of the payload. */
export function Preview(_: { payload: unknown; lang?: string }) {
  return null;
}
