import type { Schemas } from "./types";

/** The node, or a proxy in front of it, returned an error status. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly problem: Partial<Schemas["Problem"]>,
  ) {
    super(problem.detail ?? `the node returned HTTP ${status}`);
  }
}

/** No response arrived. */
export class NetworkError extends Error {
  constructor(cause: unknown) {
    super("the node did not respond", { cause });
  }
}

export const hasStatus = (error: unknown, status: number): boolean =>
  error instanceof ApiError && error.status === status;

export const hasCode = (error: unknown, code: string): boolean =>
  error instanceof ApiError && error.problem.code === code;

/** Returns whether a retry may succeed. A write that failed in this way may have been applied. */
export function isTransient(error: unknown): boolean {
  return error instanceof NetworkError || (error instanceof ApiError && error.status >= 500 && error.status !== 507);
}

/** Turns the node's `cause; hint: advice` into sentences. */
export function toSentences(message: string): string {
  return message
    .split("; hint: ")
    .map((part) => part.replace(/^[a-z]+ /, (word) => word.charAt(0).toUpperCase() + word.slice(1)))
    .map((part) => (/[.?!]$/.test(part) ? part : `${part}.`))
    .join(" ");
}
