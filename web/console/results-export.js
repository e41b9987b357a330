// The CSV export of a campaign's responses.

import { questionsOf } from "./payload-questions.js";
import { rangePath } from "./results.js";

/**
 * @param {string} id
 * @param {{from: string, to: string}} days
 */
export function csvName(id, { from, to }) {
  const name = id.replace(/[^\p{L}\p{N}._-]+/gu, "-").slice(0, 80);
  return `responses-${name}${from && `-from-${from}`}${to && `-to-${to}`}.csv`.replaceAll(":", "");
}

/**
 * Downloads the responses of all rounds within the given days.
 * @param {import("./api.js").Api} api
 * @param {import("./results.js").Campaign} campaign
 * @param {{from: string, to: string}} days
 * @param {{signal: AbortSignal, progress: (bytes: number) => void}} options
 */
export function downloadCsv(api, { id, engagement }, days, { signal, progress }) {
  return api.table(rangePath(id, "responses", days), { asked: questionsOf(engagement.payload), signal, progress });
}
