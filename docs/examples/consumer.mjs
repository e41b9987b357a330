// Copies the outcome feed into NDJSON files in the working directory, as the named reader `warehouse`.
//
// Set ENGAGE_URL and ENGAGE_API_KEY. The program exits when a request fails, so run it in a loop.

import { createHash } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";

const headers = { Authorization: `Bearer ${process.env.ENGAGE_API_KEY}`, "Content-Type": "application/json" };

/**
 * @param {string} path
 * @param {string} method
 * @param {string} [body]
 */
async function call(path, method, body) {
  const signal = AbortSignal.timeout(60_000);
  const response = await fetch(`${process.env.ENGAGE_URL}/v1/outcomes${path}`, { method, headers, body, signal });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

while (true) {
  const page = await call("?reader=warehouse&wait=30s", "GET");
  const lines = await page.text();
  if (lines) {
    // After a failed commit, a page can repeat only a part of an earlier one, so it must not replace that file.
    const name = createHash("sha256").update(lines).digest("hex");
    // The rename is atomic, so a crash leaves no partial file.
    writeFileSync("page.tmp", lines);
    renameSync("page.tmp", `${name}.ndjson`);
  }
  // Commit the cursor only after the outcomes are stored, so that a crash loses nothing.
  await call("/readers/warehouse", "POST", JSON.stringify({ cursor: page.headers.get("Engage-Cursor") }));
}
