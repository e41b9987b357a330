/**
 * Reports setup errors in the browser console.
 */

const logged = new Set<string>();

/** Logs each message once, because a retry fails the same way every time. */
export function complain(error: unknown): void {
  const message = error instanceof Error ? error.message : `${error}`;
  if (!logged.has(message)) console.error(`engage: ${message}`);
  logged.add(message);
}
