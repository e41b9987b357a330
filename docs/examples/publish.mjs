// Publishes to one user or to several. A failed request is tried up to five times, each time on the next node.
//
// Set ENGAGE_API_KEY, and list your nodes or a load balancer in ENGAGE_URLS, as in http://n1:7400,http://n2:7400.
// Without that variable, the module uses ENGAGE_URL.
//
//     import { publish, publishMany } from "./publish.mjs";
//
//     const report = { id: "report-4", payload: { kind: "toast", title: "A report was shared" } };
//     const result = await publish("ann", report);
//     console.log(result.status, ...(result.warnings ?? []));
//     for (const item of await publishMany(["bob", "cleo"], report)) {
//       console.log("failed:", item.user, item.code, item.detail);
//     }

import { setTimeout as sleep } from "node:timers/promises";

/**
 * The result for one user. For an invalid ID, `user` is null, and `detail` has its position.
 * @typedef {object} Result
 * @property {string | null} user
 * @property {string} status
 * @property {string[]} [warnings]
 * @property {string} [code]
 * @property {string} [detail]
 * @property {number} [retry_after]
 */

/** Twice the default `http.request_timeout`. */
const TIMEOUT_MS = 10_000;

const nodes = (process.env.ENGAGE_URLS || process.env.ENGAGE_URL)?.match(/[^\s,]+/g);
if (!nodes) throw new Error("no node is listed; hint: set ENGAGE_URLS or ENGAGE_URL");
let urls = nodes.map((url) => url.replace(/\/+$/, ""));

/**
 * Moves a node that has failed to the end of the list.
 * @param {string} url
 */
function tryLast(url) {
  urls = [...urls.filter((other) => other !== url), url];
}

/**
 * @template Body
 * @param {string} path
 * @param {object} body
 * @returns {Promise<Body>}
 */
async function post(path, body, retries = 4) {
  const url = urls[0];
  let response;
  try {
    response = await fetch(url + path, {
      method: "POST",
      headers: { Authorization: `Bearer ${process.env.ENGAGE_API_KEY}`, "Content-Type": "application/json" },
      body: JSON.stringify(body),
      // After a redirect, fetch would send a GET, which returns 200 and publishes nothing.
      redirect: "manual",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if (response.ok) return await response.json();
    throw new Error(`publish failed with ${response.status}: ${await response.text()}`);
  } catch (error) {
    const isRetryable = !response || response.ok || [429, 502, 503, 504].includes(response.status);
    if (retries === 0 || !isRetryable) throw error;
  }
  tryLast(url);
  await sleep(1000 * Number(response?.headers.get("Retry-After") ?? 1));
  return post(path, body, retries - 1);
}

/**
 * Publishes to one user, and returns the response.
 * @param {string} user
 * @param {object} engagement
 * @returns {Promise<Result>}
 */
export function publish(user, engagement) {
  return post(`/v1/users/${encodeURIComponent(user)}/engagements`, engagement);
}

/**
 * Publishes to several users, and returns the results that still failed after the retries.
 * @param {string[]} users
 * @param {object} engagement
 * @returns {Promise<Result[]>}
 */
export async function publishMany(users, engagement, retries = 4) {
  /** @type {{ results: Result[], warnings?: string[] }} */
  const { results, warnings = [] } = await post("/v1/engagements", { users, engagement });
  for (const warning of warnings) console.log(warning);
  for (const item of results) {
    for (const warning of item.warnings ?? []) console.log(item.user, warning);
  }
  const failed = results.filter((item) => item.status === "error");
  const retryable = failed.filter((item) => "retry_after" in item);
  if (retries === 0 || retryable.length === 0) return failed;
  tryLast(urls[0]);
  await sleep(1000 * Math.max(...retryable.map((item) => item.retry_after ?? 0)));
  const rejected = failed.filter((item) => !("retry_after" in item));
  const remaining = retryable.flatMap((item) => item.user ?? []);
  return [...rejected, ...(await publishMany(remaining, engagement, retries - 1))];
}
