/**
 * Limits a text field as `maxlength` does, but by any rule: a full field rejects new input and keeps its earlier text.
 */

type Field = HTMLInputElement | HTMLTextAreaElement;

/** The text of each field after its last edit. */
const accepted = new WeakMap<Field, string>();

/**
 * Removes as much of the latest edit as is needed for `fits` to return true, and returns whether it removed anything.
 * `fits` must fail above `maxLength`.
 * Do not call it while an input method is composing, because changing the value ends the composition.
 */
export function limitEdit(field: Field, maxLength: number, fits: () => boolean): boolean {
  const before = accepted.get(field) ?? field.defaultValue;
  const { value } = field;
  const caret = field.selectionEnd ?? value.length;
  // The inserted text ends at the caret.
  let start = 0;
  while (start < before.length - (value.length - caret) && before[start] === value[start]) start++;
  for (let end = caret; end > start && !fits(); ) {
    let from = Math.max(start, end - Math.max(1, field.value.length - maxLength));
    if ((value.codePointAt(from - 1) ?? 0) > 0xffff) from--;
    field.setRangeText("", from, end, "end");
    end = from;
  }
  accepted.set(field, field.value);
  return field.value !== value;
}
