// Finds the rows of a list that are not users, and those that may not be.

/** Rows that are always left out. */
export const SKIPS = {
  title: "above the header",
  header: "header",
  blank: "no ID",
  rule: "divider",
  total: "total",
};

/** Rows that the user must decide about. */
export const DOUBTS = {
  header: "May be a title or header",
  total: "May be a total",
  wide: "More cells than the header, so the columns may be shifted",
  error: "May be an error value or damaged text",
  rounded: "Rounded by a spreadsheet",
  decimal: "Has decimals, which an export may have added",
  unlike: "Unlike the other IDs",
};

/** A long number that a spreadsheet has rounded. */
export const ROUNDED = /^\d(?:\.\d+)?E\+\d+$/;

const TOTAL_WORDS =
  "(grand |sub-? ?)?totals?|sum|count|average|(gesamt|zwischen)?summe|gesamt(ergebnis)?|insgesamt|anzahl|" +
  "totaal|totale|somme|suma|合計|合计|итого";
const TOTAL_LABEL = new RegExp(`^(${TOTAL_WORDS})(:|\\s|$)`, "i");
const ROW_COUNT = /^\(\d+ rows?( affected)?\)$/;
const AMOUNT = /^[-+$€£]?\s?\d[\d.,'\s]*[%$€£]?$/;
const DIVIDER = /^[-+=_|: ]{3,}$/;
const ERROR_VALUE = /^(#[A-Z/0]+[!?]|#N\/?[AVD]|#{3,}|n\/a|null|\(null\)|none|nan|undefined|-)$|\ufffd/i;
const HEADER_WORD = /(^|[_\s.-])(ids?|ref|reference|name|handle|key|nr|no|number|code|accounts?|e?mail)[.:]?$/i;
const CAMEL_CASE_HEADER = /^[A-Za-z]+[a-z](Id|ID|Ref|Key|Name)$/;
/** Above this many IDs with digits, a plain word in the first row is more likely a header than a user. */
const MIXED_LIST_MAX = 5;

/** @typedef {"number" | "email" | "uuid" | "date" | "phrase" | "code" | "word"} Shape */

/**
 * @param {string} value
 * @returns {Shape}
 */
export function shapeOf(value) {
  if (/^\+?\d+$/.test(value)) return "number";
  if (/\S\s|:$/.test(value)) return "phrase";
  if (/.@./.test(value)) return "email";
  if (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value)) return "uuid";
  if (/^(\d{4}-\d\d-\d\d(T.*)?|\d\d?[./]\d\d?[./]\d{4})$/.test(value)) return "date";
  return /\d/.test(value) ? "code" : "word";
}

/**
 * Whether the value is a number, an email address or a code such as `u1`.
 * @param {string} value
 */
export function looksLikeId(value) {
  return ["number", "email", "uuid", "code"].includes(shapeOf(value));
}

/**
 * Whether all cells have the same shape, as in `u1, u2` but not in `u1,Ann Lee,pro`.
 * @param {string[]} row
 */
export function isUniform(row) {
  const shapes = row.filter(Boolean).map((cell) => (ROUNDED.test(cell) ? "number" : shapeOf(cell)));
  return new Set(shapes.map((shape) => (shape === "uuid" ? "code" : shape))).size === 1;
}

/**
 * Returns the most common shape. A tie goes to the shape that is most typical of IDs.
 * @param {string[]} values
 */
export function usualShape(values) {
  /** @type {Record<Shape, number>} */
  const counts = { uuid: 0, email: 0, number: 0, code: 0, word: 0, phrase: 0, date: 0 };
  for (const value of values) counts[shapeOf(value)] += 1;
  return /** @type {Shape} */ (Object.entries(counts).reduce((best, one) => (one[1] > best[1] ? one : best))[0]);
}

/**
 * Returns why a row is certainly not a user, or null.
 * @param {string} id
 * @param {string[]} row
 * @param {Shape} usual
 * @returns {keyof typeof SKIPS | null}
 */
export function skipReason(id, row, usual) {
  const label = row.find(Boolean) ?? "";
  if (DIVIDER.test(label) && (id === "" || DIVIDER.test(id))) return "rule";
  if (ROW_COUNT.test(label)) return "total";
  const isTotal = TOTAL_LABEL.test(label);
  if (id === "") return isTotal ? "total" : "blank";
  if (!isTotal) return null;
  if (id !== label) return AMOUNT.test(id) && usual !== "number" ? "total" : null;
  const amounts = row.filter((cell) => cell !== "" && cell !== id);
  const hasAmount = amounts.length > 0 ? amounts.every((cell) => AMOUNT.test(cell)) : /\d/.test(id);
  // Among names, `count` or `Sum Lee` may be a user.
  return hasAmount && (/^total/i.test(id) || (usual !== "word" && usual !== "phrase")) ? "total" : null;
}

/**
 * Returns why a row may not be a user, or null.
 * @param {string} id
 * @param {string[]} row
 * @param {{usual: Shape, count: number, width: number, isFirst: boolean, isLast: boolean}} context `count` is the
 *   number of values in the list, and `width` the number of cells in its header. `isFirst` is false below a header.
 * @returns {keyof typeof DOUBTS | null}
 */
export function doubtReason(id, row, { usual, count, width, isFirst, isLast }) {
  if (ROUNDED.test(id)) return "rounded";
  if (/^\d+[.,]0+$/.test(id)) return "decimal";
  if (ERROR_VALUE.test(id)) return "error";
  if (row.length > width && row.slice(width).some(Boolean)) return "wide";
  if (count === 1) return null;
  if (TOTAL_LABEL.test(id) || (TOTAL_LABEL.test(row.find(Boolean) ?? "") && AMOUNT.test(id))) return "total";
  const shape = shapeOf(id);
  const isUnlike =
    shape !== usual &&
    (["number", "email", "uuid"].includes(usual) ||
      (usual !== "phrase" && (shape === "phrase" || shape === "date" || (shape === "number" && isLast))));
  if (!isFirst) return isUnlike ? "unlike" : null;
  const isHeaderWord = (/** @type {string} */ cell) => HEADER_WORD.test(cell) || CAMEL_CASE_HEADER.test(cell);
  const isPlausibleUser = /^[a-z]+$/.test(id) && row.length === 1 && count <= MIXED_LIST_MAX;
  const isWordAboveCodes = shape === "word" && usual === "code" && !isPlausibleUser;
  const isHeader = isWordAboveCodes || ((shape === "word" || shape === "phrase") && row.some(isHeaderWord));
  return isUnlike || isHeader ? "header" : null;
}
