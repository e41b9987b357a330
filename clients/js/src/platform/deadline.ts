/**
 * For what may never answer.
 */
import type { Found } from "./environment.ts";

/** What an action comes to; rejects where that takes longer. */
export function inTime<T>({ setTimeout, clearTimeout }: Found, ms: number, action: T | Promise<T>): Promise<T> {
  let timer: unknown;
  const silence = new Promise<never>((_, reject) => (timer = setTimeout(() => reject("silence"), ms)));
  return Promise.race([action, silence]).finally(() => clearTimeout(timer as never));
}
