// STUB
/** Shows the `data` of a response with the titles of the payload, or as plain keys and values without a payload. */
export function AnswerList(_: { data: unknown; payload?: unknown }) {
  return null;
}
