/**
 * Loads the element picker on demand. It comes from the same place as the views, so the page's Content Security Policy
 * already allows it.
 */
import type { Delivery } from "../types.ts";
import { complain } from "./complain.ts";

/** The URL of `engage-ui.js`, which `scripts/ui.mjs` supplies. Undefined in the npm entry. */
declare const SCRIPT_URL: string | undefined;

export const isPicker = ({ id, payload }: Delivery): boolean =>
  id === "engage:picker" && (payload as { kind?: unknown } | null)?.kind === "picker";

export async function loadPicker(delivery: Delivery, path: () => string, stopped: AbortSignal): Promise<void> {
  try {
    const picker: typeof import("../picker/index.ts") = await (SCRIPT_URL
      ? import(new URL("./engage-picker.js", SCRIPT_URL).href)
      : import("../picker/index.ts"));
    picker.pick(delivery, path, stopped);
  } catch (error) {
    complain(error);
    void delivery.complete({ error: "load_failed" });
  }
}
