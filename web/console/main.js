// Begins: asks for the key, or goes on with the one that this tab has, and shows the view that the address names.

import { App, isUnsent } from "./app.js";
import { Api } from "./api.js";
import { dialog } from "./dialogs.js";
import { h, patch } from "./dom.js";
import { TITLES, bar, forbidden, lost, operationsTabs, redLine, spoken } from "./frame.js";
import { unfold } from "./field.js";
import { enter, login, refusal } from "./login.js";
import { endUnseen } from "./preview.js";
import { OPERATIONS_VIEWS, mayOpen } from "./roles.js";
import { keepKey, storedKey } from "./session.js";
import { audit } from "./view-audit.js";
import { campaigns } from "./view-campaigns.js";
import { nodes } from "./view-nodes.js";
import { outcomes } from "./view-outcomes.js";
import { overview } from "./view-overview.js";
import { shards } from "./view-shards.js";
import { users } from "./view-users.js";
import { webhooks } from "./view-webhooks.js";

const VIEWS = { overview, nodes, shards, users, campaigns, outcomes, webhooks, audit };
const CLUSTER_VIEWS = [...OPERATIONS_VIEWS, "webhooks"];
/** The console lies beside `/v1`, wherever a proxy puts the two. */
const BASE = new URL("../", import.meta.url);

const page = document.getElementById("page");
const alert = document.getElementById("alert");
const asking = document.getElementById("dialog");
/** What was typed and not sent, from one login to the next. */
const forms = new Set();
let app = null;
let door = { said: "", isBusy: false };
let drawing = null;
/** The tab that was current at the last draw. */
let shown = null;
/** What was refused last in a form, and led to its field. */
let pointed = null;
/** What had the focus when a form became busy: nothing that it could change has it meanwhile. */
let focused = null;

/** Draws with the next frame, once for all that changed until then. A page that nobody sees is drawn all the same, for its title. */
function render() {
  drawing ??= setTimeout(() => {
    drawing = null;
    draw();
  }, 0);
}

function draw() {
  if (!app) {
    document.title = "engage console";
    alert.textContent = "";
    patch(asking);
    endUnseen();
    if (asking.open) asking.close();
    return patch(page, h("main", { class: "door", key: "door" }, login(door, logIn)));
  }
  const { view, verdict, asked } = app;
  const mark = app.lostSince !== null || verdict?.level === "act" ? "● " : "";
  document.title = `${mark}${TITLES[view]} · engage`;
  const words = spoken(app);
  if (alert.textContent !== words) alert.textContent = words;
  patch(
    page,
    bar(app, () => logOut("")),
    lost(app, app.actions.again),
    redLine(app),
    h("main", { key: "main", id: "main", tabindex: -1, "aria-label": TITLES[view], class: app.lostSince === null ? view : `${view} stale` }, operationsTabs(app), body()),
  );
  // On a narrow page the way to it may be out of sight.
  const tab = page.querySelector(".bar nav [aria-current]");
  if (tab !== shown) tab?.scrollIntoView({ block: "nearest", inline: "center" });
  shown = tab;
  if (asked?.isBusy) focused ??= document.activeElement;
  patch(asking, asked && dialog(asked, app.actions));
  endUnseen();
  if (!asked?.isBusy) {
    if (!asking.contains(document.activeElement)) focused?.focus({ preventScroll: true });
    focused = null;
  }
  if (asked && !asking.open) asking.showModal();
  if (!asked && asking.open) {
    asking.close();
    // What led to the question may be gone with its answer.
    if (document.activeElement === document.body) document.getElementById("main").focus({ preventScroll: true });
  }
  // The button that was pressed is gone.
  if (asked?.isDone && !asking.contains(document.activeElement)) asking.querySelector("input, button")?.focus();
  if (asked?.fault && asked.fault !== pointed) {
    const control = document.getElementById(asked.fault.control);
    unfold(control);
    control?.focus();
  }
  pointed = asked?.fault;
}

function body() {
  const { caller, cluster, view, lostSince } = app;
  if (caller && !mayOpen(caller, view)) return forbidden(app);
  if (caller && (cluster || !CLUSTER_VIEWS.includes(view))) return VIEWS[view](app, app.actions);
  return h("p", { class: "empty", key: "wait" }, lostSince === null ? "Loading…" : "");
}

async function logIn(event) {
  event.preventDefault();
  const field = event.target.elements.key;
  const key = field.value.trim();
  if (door.isBusy || key === "") return;
  door = { said: "", isBusy: true };
  draw();
  try {
    const { api, caller } = await enter(BASE, key);
    field.value = "";
    keepKey(key);
    begin(api, caller);
  } catch (error) {
    door = { said: refusal(error), isBusy: false };
    field.select();
  }
  render();
}

function begin(api, caller = null) {
  door = { said: "", isBusy: false };
  app = new App(api, { render, leave: logOut, forms, caller });
  app.go(location.hash);
  if (!document.hidden) app.start();
}

/** `said`: why, or empty where somebody does it by themselves. They want nothing kept; whose key was taken out goes on with another one. */
function logOut(said) {
  keepKey(null);
  if (said === "") forms.clear();
  else if (app?.asked) app.actions.escape();
  app?.end();
  app = null;
  door = { said, isBusy: false };
  draw();
  document.getElementById("key")?.focus();
}

window.addEventListener("hashchange", async () => {
  // Whoever picks what is shown goes on picking.
  const isPicking = document.activeElement?.closest("form.asked");
  await app?.go(location.hash);
  if (isPicking) return;
  document.getElementById("main")?.focus({ preventScroll: true });
  window.scrollTo(0, 0);
});
window.addEventListener("beforeunload", (event) => {
  const open = app?.asked ? [app.asked] : [];
  if ([...forms, ...open].some(isUnsent)) event.preventDefault();
});
document.addEventListener("visibilitychange", () => (document.hidden ? app?.stop() : app?.start()));
asking.addEventListener("close", () => app?.asked && app.actions.escape());

const key = storedKey();
if (key === null) draw();
else
  // A reload: the key was good a moment ago. Where it is not any more, the first look says so.
  begin(new Api(BASE, key));
render();
