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
