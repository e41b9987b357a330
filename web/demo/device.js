// One device of the demo: a shop's app, and in it a real client of the JS package with the ready-made views. It tells the page around it what its client does, and does what that page says; the two
// share an origin.

import { api } from "./api.js";
import { by, icon } from "./dom.js";
import { connect } from "./engage.js";
import { show } from "./engage-ui.js";
import { isAlone } from "./kinds.js";
import { Network, compartment } from "./network.js";
import { snack } from "./snack.js";
import { recallTheme, setTheme } from "./theme.js";

/** Why something has left the screen. */
const GONE = {
  moved: "Moved to your other device",
  done_elsewhere: "Done on your other device",
  withdrawn: "Withdrawn by the publisher",
  expired: "This has expired",
};

const wishes = new URLSearchParams(location.search);
const device = wishes.get("device");

recallTheme();
document.documentElement.dataset.device = device;
for (const tool of ["search", "star", "bag"]) by(tool).append(icon(tool));

function tell(what) {
  parent.postMessage({ from: device, ...what }, location.origin);
}

/** One clock for both devices: that of the machine. */
function now() {
  return performance.timeOrigin + performance.now();
}

function traffic(direction, message, isLost = false) {
  tell({ kind: "traffic", traffic: { direction, message, isLost, at: now() } });
}

/** The lines to the nodes: at first not to the owner, so that its death is somebody else's, and each device through another node. */
async function urls() {
  const { body: state } = await api.state();
  const place = state.devices.findIndex((known) => known.device === device);
  const { lines } = state.devices[place];
  const others = lines.filter((line) => line.node !== state.owner);
  const turned = [...others.slice(place), ...others.slice(0, place)];
  return [...turned, ...lines.filter((line) => line.node === state.owner)].map((line) => line.url);
}

async function getToken() {
  const { status, body } = await api.token(device);
  if (status !== 200) throw new Error("the demo server did not return a token");
  return body.token;
}

/** Anything may be published: what the views can't draw, this app shows as it is. */
function other(delivery) {
  snack("survey", `${delivery.id}: ${JSON.stringify(delivery.payload)}`);
  delivery.complete().catch(() => {});
}

async function start() {
  const network = new Network((messages) => {
    for (const message of messages) traffic("in", message, true);
    tell({ kind: "lost" });
    void api.wire(device, "tear");
  });
  const engage = connect({
    url: await urls(),
    getToken,
    device,
    when: ({ payload }) => !isAlone(payload) || !engage.deliveries.some((other) => isAlone(other.payload)),
    visible: wishes.get("visible") === "true",
    storage: compartment(device),
    tabs: false,
    transport: "websocket",
    environment: { WebSocket: network.WebSocket },
  });

  engage.on("state", (state) => tell({ kind: "state", state: { ...state } }));
  engage.on("message", ({ direction, message }) => traffic(direction, message));
  engage.on("change", () => tell({ kind: "pending", pending: engage.pending }));
  engage.on("withdraw", ({ reason }) => GONE[reason] && snack("undo", GONE[reason]));
  // Not the survey's own `thanks`, which would keep the next survey waiting for some seconds.
  engage.on("offer", (delivery) => {
    delivery.on("confirm", ({ state }) => delivery.payload?.kind === "survey" && state === "completed" && snack("check", "Thank you! You won’t be asked again."));
  });
  engage.on("notice", (notice) => {
    snack("notice", notice.payload?.text ?? notice.id);
    notice.seen();
  });
  engage.on("error", (error) => tell({ kind: "error", code: error.code, message: error.message }));
  // Both frames are in one tab, so they would share their drafts. Without storage, each keeps its own in memory.
  Object.defineProperty(window, "sessionStorage", { value: undefined });
  show(engage, { other });

  const orders = {
    visible: ({ visible }) => engage.setVisible(visible),
    lose: () => network.loseNextConfirm(),
    // What a browser says of itself when the network is back.
    online: () => dispatchEvent(new Event("online")),
    theme: ({ theme }) => setTheme(theme),
  };
  addEventListener("message", (event) => {
    if (event.origin === location.origin && event.source === parent) orders[event.data.order]?.(event.data);
  });
  tell({ kind: "started", state: { ...engage.state } });
}

await start();
