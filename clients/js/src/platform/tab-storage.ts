/**
 * Small JSON values that last as long as the tab. They only refine the client's behaviour, so a browser that blocks
 * `sessionStorage` is no error.
 */
import type { Found } from "./environment.ts";

export function readFromTab({ sessionStorage }: Found, key: string): unknown {
  try {
    return JSON.parse(sessionStorage?.getItem(key) as string);
  } catch {
    return undefined;
  }
}

export function writeToTab({ sessionStorage }: Found, key: string, value: unknown): void {
  try {
    void sessionStorage?.setItem(key, JSON.stringify(value));
  } catch {
    // The next page then starts without the value.
  }
}
