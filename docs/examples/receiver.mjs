// Receives a webhook's outcomes on 127.0.0.1:8080, and stores each as a JSON file in the working directory.
//
// Run `npm install standardwebhooks`, and set WEBHOOK_SECRET to the webhook's secret.

import { existsSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";

if (!process.env.WEBHOOK_SECRET) throw new Error("WEBHOOK_SECRET is not set");
const webhook = new Webhook(process.env.WEBHOOK_SECRET);

/** @param {import("node:http").IncomingMessage} request */
async function receive(request) {
  const headers = /** @type {Record<string, string>} */ (request.headers);
  const message = /** @type {{ data: { cursor: string }[] }} */ (webhook.verify(await text(request), headers));
  for (const outcome of message.data) {
    // The part of the cursor before the dot identifies the outcome, so a repeat is ignored.
    const file = `${outcome.cursor.split(".")[0]}.json`;
    if (existsSync(file)) continue;
    // The rename is atomic, so a crash leaves no partial file.
    writeFileSync("new.tmp", JSON.stringify(outcome));
    renameSync("new.tmp", file);
  }
}

// Respond only after the outcomes are stored, so that Engage sends them again after a crash.
createServer((request, response) => {
  receive(request).then(
    () => response.writeHead(204).end(),
    (error) => response.writeHead(400).end(error.message),
  );
}).listen(8080, "127.0.0.1");
