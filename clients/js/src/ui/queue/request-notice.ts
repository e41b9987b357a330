/**
 * The toast that tells a user why a requested campaign does not open.
 */
import type { Delivery, RequestResult } from "../../types.ts";
import { asDelivery } from "./notice.ts";
import type { Message } from "../content/payload.ts";
import { createSpeech } from "../content/speech.ts";

/** The result of a request, or `error` if it was rejected. */
export type RequestOutcome = RequestResult | "error";

const ID = "engage:request";

/** The toast closes after this time. */
const REQUEST_NOTICE_MS = 10_000;

/** The toast comes from this page, so it needs no connection. */
export const isRequestNotice = ({ id, window }: Delivery): boolean => id === ID && !window;

/** `close` is called when the user or the view ends the toast. */
export function requestNotice(outcome: RequestOutcome, languages: readonly string[], close = (): void => {}): Delivery {
  const { word, lang } = createSpeech({ kind: "toast" }, languages);
  const payload: Message = { kind: "toast", lang, text: word(outcome === "completed" ? "completed" : "unavailable") };
  return { ...asDelivery({ id: ID, payload, at: 0, seen() {} }, close), requested: true, endsAt: Date.now() + REQUEST_NOTICE_MS };
}
