// The adapter's side for clients that are built on the JavaScript core.

import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setImmediate as nextTurn } from "node:timers/promises";

const STATES = { open: "open", closed: "closed", connecting: "offline", waiting: "offline" };
const deliveries = new Map();
let client;

const emit = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

/** An asynchronous store with one file per key. */
function fileStore(folder) {
  const path = (key) => join(folder, encodeURIComponent(key));
  return {
    getItem: async (key) => (existsSync(path(key)) ? readFileSync(path(key), "utf8") : null),
    async setItem(key, value) {
      writeFileSync(`${path(key)}.new`, value);
      renameSync(`${path(key)}.new`, path(key));
    },
  };
}

export const report = ({ code, message }) => emit("error", { code, message });

/** Reports a client's events. */
export function observe(engage) {
  client = engage;
  const describe = ({ id, nextStep, data, payload }) => ({ id, step: nextStep, data, payload });
  const reportState = ({ name }) => emit("state", { state: STATES[name] });
  // On a busy machine, the client can connect before React runs the effect that calls this function.
  reportState(engage.state);
  engage.on("state", reportState);
  engage.on("offer", (delivery) => {
    deliveries.set(delivery.id, delivery);
    emit("show", describe(delivery));
  });
  for (const name of ["update", "progress"]) engage.on(name, (delivery) => emit("update", describe(delivery)));
  engage.on("notice", ({ id, payload }) => emit("notice", { id, payload }));
  engage.on("withdraw", ({ delivery }) => emit("hide", { id: delivery.id }));
}

/** Runs commands until stdin closes. `app` has `extensions`, `signIn`, `setWhen`, `background` and `foreground`. */
export async function serve(app) {
  for await (const line of createInterface(process.stdin)) {
    const { command, id, ids, step, data, name, properties, url, user, token_file, storage } = JSON.parse(line);
    const delivery = deliveries.get(id);
    if (command === "sign_in") await app.signIn({ url, user, getToken: () => readFileSync(token_file, "utf8"), storage: fileStore(storage) });
    else if (command === "ack") delivery.step(step, data);
    else if (command === "dismiss") delivery.dismiss(data);
    else if (command === "request") client.request(id).then((result) => emit("requested", { id, result }), report);
    else if (command === "track") client.track(name, properties);
    else if (command === "start") delivery.markStarted();
    else if (command === "close_view") delivery.close();
    else if (command === "hold_back") await app.setWhen((one) => !ids.includes(one.id));
    else await app[command]();
    // The store finishes its writes within microtasks.
    await nextTurn();
    emit("done", command === "sign_in" && { extensions: app.extensions });
  }
  process.exit(0);
}
