declare global {
  interface JSON {
    rawJSON?: (text: string) => unknown;
    isRawJSON?: (value: unknown) => boolean;
  }
}

/**
 * Parses JSON that will be sent back to the node. An integer that JavaScript would round, such as a 64-bit ID, becomes
 * an opaque value that `JSON.stringify` writes with its original digits. A byte order mark is ignored.
 */
export function parseExactJson(text: string): unknown {
  return JSON.parse(text.replace(/^\ufeff/, ""), (_, value: unknown, context?: { source?: string }) => {
    if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
    if (JSON.rawJSON && context?.source) return JSON.rawJSON(context.source);
    throw new Error("This browser would round a large number in the campaign. Use a newer browser or the CLI.");
  });
}

/** A string with the colon that makes it a key, or a sign that gives JSON its structure. */
const TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}[\],]/g;

/** Returns the path of the first key that an object of valid JSON has twice, such as `$or[1].seats`. */
function findRepeatedKey(json: string): string | undefined {
  // The objects and lists around the current token. `at` is the current key or index.
  const open: { keys: Set<string>; at: string | number }[] = [];
  for (const [token, literal = "", colon] of json.matchAll(TOKEN)) {
    const inner = open.at(-1);
    if (token === "{" || token === "[") open.push({ keys: new Set(), at: token === "[" ? 0 : "" });
    else if (token === "}" || token === "]") open.pop();
    else if (token === "," && typeof inner?.at === "number") inner.at += 1;
    else if (colon && inner) {
      const key: string = JSON.parse(literal);
      inner.at = key;
      if (inner.keys.has(key)) {
        const steps = open.map(({ at }) => (typeof at === "number" ? `[${at}]` : `.${at}`));
        return steps.join("").replace(/^\./, "");
      }
      inner.keys.add(key);
    }
  }
  return undefined;
}

export const COMBINE_TESTS =
  'Give each test its own object, as in {"$and": [{…}, {…}]} if all must match, or "$or" if one is enough.';

/**
 * Like `parseExactJson`, for JSON that a person has written. It rejects a repeated key, whose earlier value would be
 * lost before the node sees it. Only invalid JSON throws a `SyntaxError`.
 */
export function parseWrittenJson(text: string, fix = "Remove or rename one of them."): unknown {
  const value = parseExactJson(text);
  const path = findRepeatedKey(text);
  if (path !== undefined) throw new Error(`The key “${path}” appears more than once. ${fix}`);
  return value;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !JSON.isRawJSON?.(value);
}

/**
 * Compares two JSON values, ignoring the order of keys. Unlike `dequal`, it treats an undefined field as absent, and
 * `constructor` as an ordinary key. Otherwise the editor would report changes that the user did not make.
 */
export function isSameJson(left: unknown, right: unknown): boolean {
  const sortKeys = (_: string, value: unknown): unknown =>
    isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  return JSON.stringify(left, sortKeys) === JSON.stringify(right, sortKeys);
}
