// One device on the page: its frame, its caption, its buttons. The client itself runs inside the frame (device.js), as an app does in a browser: what belongs to the device is drawn around it.

import { h, icon, mark, say } from "./dom.js";
import { isSettled } from "./kept.js";
import { isAlone } from "./kinds.js";

const NAMES = { phone: "Phone", laptop: "Laptop" };
const DRAW_EVERY_MS = 100;
/** What has its turn is shown sooner than that. */
const WAITS_AFTER_MS = 300;

/** See above. */
export class Device {
  #name;
  #frame = null;
  #isLookedAt = false;
  #client = { name: "connecting" };
  #leaseMs = 0;
  /** Deliveries that it holds, as far as its wire told: `window/id` → `{id, isAlone, offeredAt, isShown, resumedAt}`, the last being the step to go on at, until that is done. */
  #holds = new Map();
  /** Since when the server hears nothing of it. */
  #lostAt = null;
  #pending = 0;
  isCut = false;
  #willLose = false;

  constructor(name, { look, toggleNetwork, lose, kill, open }) {
    this.#name = name;
    const button = (what, symbol, run) => h("button", { type: "button", class: "button small", "data-do": what, onclick: run }, icon(symbol), h("span", {}));
    this.buttons = {
      look: button("look", "eye", look),
      network: button("network", "offline", toggleNetwork),
      lose: button("lose", "lose", () => this.#arm(lose)),
      tab: button("tab", "kill", () => (this.#isAlive() ? kill() : open())),
    };
    this.status = h("span", { class: "pill", role: "status" });
    this.note = h("p", { class: "device-note", role: "status" });
    this.tag = h("p", { class: "device-tag", role: "status" });
    this.tab = h("div", { class: "tab" });
    this.asleep = h(
      "button",
      { type: "button", class: "asleep", onclick: look, hidden: true },
      icon("eye"),
      h("b", {}, "Inactive"),
      h("span", {}, "Hidden devices receive no offers. Click to switch to this device."),
    );
    this.element = h(
      "figure",
      { class: `device device-${name}`, id: `device-${name}`, "aria-label": NAMES[name] },
      h("figcaption", { class: "caption", id: `caption-${name}` }, h("span", { class: "device-name" }, icon(name), NAMES[name]), this.status),
      h("div", { class: "body" }, h("div", { class: "screen" }, bar(), h("div", { class: "view" }, this.tab, this.asleep)), this.tag),
      h("div", { class: "device-buttons", role: "group", "aria-label": `Controls for the ${name}` }, Object.values(this.buttons)),
      this.note,
    );
    setInterval(() => this.#draw(), DRAW_EVERY_MS);
  }

  /** The window of the frame, while there is one. */
  get window() {
    return this.#frame?.contentWindow ?? null;
  }

  /** Opens the tab, anew. */
  open({ isLookedAt = this.#isLookedAt }) {
    this.#isLookedAt = isLookedAt;
    this.#client = { name: "connecting" };
    this.#holds.clear();
    const wishes = new URLSearchParams({ device: this.#name, visible: String(isLookedAt) });
    this.#frame = h("iframe", { src: `/device.html?${wishes}`, title: `Shop app on the ${this.#name}` });
    this.tab.replaceChildren(this.#frame);
    this.#draw();
  }

  /** Takes the tab away. */
  kill() {
    this.#frame?.remove();
    this.#frame = null;
    this.#willLose = false;
    this.#pending = 0;
    this.#goes();
    this.tab.replaceChildren(h("div", { class: "dead-tab" }, icon("kill"), h("b", {}, "This tab was killed"), h("span", {}, "It had no time to disconnect. Unconfirmed acks are saved in local storage.")));
    this.#draw();
  }

  /** Tells the client's page to do something. */
  order(order, more = {}) {
    this.window?.postMessage({ order, ...more }, location.origin);
  }

  /** Brings it before the person's eyes, unless it is there. */
  reveal() {
    const { top, bottom } = this.tab.getBoundingClientRect();
    if (top < 0 || bottom > innerHeight) this.element.scrollIntoView({ block: "start" });
  }

  get isLookedAt() {
    return this.#isLookedAt;
  }

  look(isLookedAt) {
    this.#isLookedAt = isLookedAt;
    this.order("visible", { visible: isLookedAt });
    this.#draw();
  }

  network({ isCut, leaseMs = this.#leaseMs }) {
    [this.isCut, this.#leaseMs] = [isCut, leaseMs];
    this.#draw();
  }

  /** The client's state. */
  client(state) {
    if (this.#client.name === "open" && state.name !== "open") this.#goes();
    if (state.name === "open") this.#lostAt = null;
    this.#client = state;
    this.#draw();
  }

  pending(count) {
    this.#pending = count;
  }

  lost() {
    this.#willLose = false;
  }

  /** What went over its wire: enough to know what it holds. */
  hear({ direction, message }) {
    const key = `${message.window}/${message.id}`;
    if (direction === "out") {
      const held = message.type === "ack" && this.#holds.get(key);
      if (held) Object.assign(held, { isShown: true, resumedAt: message.step >= held.resumedAt ? null : held.resumedAt });
      return;
    }
    if (message.type === "offer") {
      const { id, payload, step } = message;
      this.#holds.set(key, { id, isAlone: isAlone(payload), offeredAt: performance.now(), isShown: this.#holds.get(key)?.isShown ?? false, resumedAt: step > 1 ? step : null });
    }
    if (message.type === "withdraw" || (message.type === "confirm" && isSettled(message.state))) this.#holds.delete(key);
  }

  /** Whether there is something to kill: a client that will not connect again by itself can only be opened anew. */
  #isAlive() {
    return this.#frame !== null && this.#client.name !== "closed";
  }

  #arm(lose) {
    this.#willLose = true;
    lose();
    this.#draw();
  }

  #goes() {
    this.#lostAt ??= performance.now();
  }

  #draw() {
    const isAlive = this.#isAlive();
    mark(this.element, "data-looked", this.#isLookedAt);
    mark(this.element, "data-connection", this.#connection());
    mark(this.status, "data-is", this.#connection());
    say(this.status, this.#statusText());
    say(this.note, this.#noteText());
    say(this.tag, this.#tagText());
    this.asleep.hidden = !this.#frame || this.#isLookedAt;
    if (this.#frame) this.#frame.inert = !this.#isLookedAt;
    const { look, network, lose, tab } = this.buttons;
    this.#label(look, this.#isLookedAt ? "Active" : "Activate", "eye");
    mark(look, "aria-pressed", String(this.#isLookedAt));
    this.#label(network, this.isCut ? "Go online" : "Go offline", this.isCut ? "online" : "offline");
    mark(network, "aria-pressed", String(this.isCut));
    this.#label(lose, this.#willLose ? "Will drop" : "Drop confirm", "lose");
    mark(lose, "aria-pressed", String(this.#willLose));
    lose.disabled = !isAlive || this.#willLose;
    this.#label(tab, isAlive ? "Kill this tab" : "Reopen tab", isAlive ? "kill" : "back");
  }

  #label(button, text, symbol) {
    if (button.dataset.icon !== symbol) {
      button.dataset.icon = symbol;
      button.firstChild.replaceWith(icon(symbol));
    }
    say(button.lastChild, text);
  }

  #connection() {
    if (!this.#frame) return "dead";
    if (this.isCut && this.#client.name !== "open") return "offline";
    return this.#client.name;
  }

  #statusText() {
    const { name, node, retryAt, reason, code } = this.#client;
    const again = retryAt ? `, retrying in ${(Math.max(0, retryAt - Date.now()) / 1000).toFixed(1)} s` : "";
    switch (this.#connection()) {
      case "dead":
        return "tab killed";
      case "offline":
        return `offline${name === "waiting" ? again : ""}`;
      case "open":
        return `online via ${node}`;
      case "waiting":
        return `waiting${again}`;
      case "closed":
        return code === "replaced" ? "replaced by another page" : `closed: ${reason}`;
      default:
        return "connecting";
    }
  }

  /** What can't be seen on its screen: that something waits for its turn, the newest first, or goes on where another device was. */
  #tagText() {
    if (this.#connection() !== "open") return "";
    const held = [...this.#holds.values()];
    const resumed = held.find(({ isShown, resumedAt }) => isShown && resumedAt);
    const waiting = held.findLast(({ isShown, offeredAt }) => !isShown && performance.now() - offeredAt > WAITS_AFTER_MS);
    const before = waiting?.isAlone ? held.find(({ isShown, isAlone }) => isShown && isAlone)?.id : "the banner";
    if (waiting && before) return `${waiting.id} is queued behind ${before}`;
    return resumed ? `${resumed.id} resumes at step ${resumed.resumedAt}` : "";
  }

  #noteText() {
    if (this.#willLose) return "Answer a question. Its confirm will be dropped and the connection cut.";
    const leftMs = this.#lostAt === null ? 0 : this.#leaseMs - (performance.now() - this.#lostAt);
    if (this.#holds.size > 0 && leftMs > 0) return `Its lease expires in ${(leftMs / 1000).toFixed(1)} s unless it reconnects.`;
    if (this.#pending > 0 && this.#client.name !== "open") return `Unconfirmed acks: ${this.#pending}. They are resent on reconnect.`;
    return "";
  }
}

/** What a phone has above its apps, and a browser above its pages. Its stylesheet shows of it what the device has. */
function bar() {
  const dots = h("span", { class: "dots" }, h("i"), h("i"), h("i"));
  return h("div", { class: "bar", "aria-hidden": "true" }, h("span", { class: "clock" }, "9:41"), dots, h("span", { class: "address" }, "kaffa.example"), icon("online"), icon("offline"));
}
