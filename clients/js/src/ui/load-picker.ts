/**
 * Loads the element picker on demand. It comes from the same place as the views, so the page's Content Security Policy
 * already allows it.
 */
import type { Delivery } from "../types.ts";
import { complain } from "../platform/complain.ts";
import { importPicker } from "./import-picker.ts";

export const isPicker = ({ id, payload }: Delivery): boolean =>
  id === "engage:picker" && (payload as { kind?: unknown } | null)?.kind === "picker";

export async function loadPicker(delivery: Delivery, path: () => string, stopped: AbortSignal, user?: string): Promise<void> {
  try {
    const picker = await importPicker();
    picker.pick(delivery, path, stopped, user);
  } catch (error) {
    complain(error);
    void delivery.complete({ error: "load_failed" });
  }
}
