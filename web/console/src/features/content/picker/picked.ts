import type { Stop } from "../payload";

export interface Picked {
  target: string;
  /** Tells the element apart from the others that match `target`. */
  label: string | undefined;
  /** The path of the author's page. */
  page: string | undefined;
  /** The segments of `page` that the picker recognised as names of records. */
  records: unknown[];
}

/** The limits of `target` and `where`, and of `label`, in the payload schema. */
const LENGTH_MAX = 500;
const LABEL_LENGTH_MAX = 200;

const isLine = (value: unknown, lengthMax = LENGTH_MAX): value is string =>
  typeof value === "string" && value.length <= lengthMax && /^\P{Cc}+$/u.test(value);

/** Validates the data of the picker's ack. Any client of the user can send anything in it. */
export function readPicked(data: unknown): Picked | undefined {
  const { selector, target = selector, label, page, records }: Record<string, unknown> = Object(data);
  if (!isLine(selector)) return undefined;
  return {
    ...(isLine(target) && isLine(label, LABEL_LENGTH_MAX) ? { target, label } : { target: selector, label: undefined }),
    page: isLine(page) && page.startsWith("/") ? page : undefined,
    records: Array.isArray(records) ? records : [],
  };
}

/** Returns the stop's label after a pick. Picking the same element again keeps the translations. */
export const labelAfterPick = (current: Stop["label"], picked: string | undefined): Stop["label"] =>
  typeof current === "object" && Object.values(current).some((text) => text === picked) ? current : picked;
