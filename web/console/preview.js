// The live preview: a payload as people will see it, drawn by the same code that shows it to them. It begins anew when the payload changes, and nothing that is answered here is sent.

import { h } from "./dom.js";
import { KINDS } from "./draft.js";

/** It is drawn again when nobody has typed for so long, in ms. */
const REST_MS = 300;

/** What draws engagements, once it was wanted. It lies beside `/console`, wherever a proxy puts the two. */
let kit = null;
/** What is drawn, or about to be: `{text, screen, timer, drawn}`. */
let now = null;

/** `payload`: what is shown, or null while there is none; `lang`: in which language; `round`: another one begins anew; `restart`: begins with the first step again. */
export function preview({ payload, lang, round, restart }) {
  const isDrawn = KINDS.includes(payload?.kind);
  return h(
    "section",
    { class: "preview", key: "preview", "aria-label": "Preview" },
    h("div", { class: "heading" }, h("h3", {}, "Preview"), isDrawn && h("button", { type: "button", class: "small quiet", onclick: restart }, "Restart")),
    isDrawn
      ? h("div", { class: "screen", key: "screen", foreign: (node) => draw(node, payload, lang, round) })
      : h("p", { class: "empty", key: "none" }, "No preview is available, because your app renders this payload."),
    isDrawn && h("p", { class: "hint", key: "hint" }, "Try it out. Answers in the preview are not sent."),
  );
}

/** Ends a preview that nobody sees any more. */
export function endUnseen() {
  if (now && !now.screen.isConnected) end();
}

function end() {
  clearTimeout(now?.timer);
  now?.drawn?.stop();
  now = null;
}

function draw(node, payload, lang, round) {
  const text = JSON.stringify([payload, lang, round]);
  if (now?.text === text && now.screen.getRootNode().host === node) return;
  // In a tree of its own, its fields and buttons are none of the form around it.
  const root = node.shadowRoot ?? node.attachShadow({ mode: "open" });
  const isFirst = root.childElementCount === 0;
  const screen = root.firstElementChild ?? root.appendChild(document.createElement("div"));
  const drawn = now?.drawn;
  clearTimeout(now?.timer);
  now = { text, screen, drawn, timer: setTimeout(() => show(payload, lang), isFirst ? 0 : REST_MS) };
}

async function show(payload, lang) {
  const mine = now;
  const say = (words) => now === mine && (mine.screen.textContent = words);
  try {
    // A failed one is tried again with the next change.
    kit ??= import("../engage-ui.js").catch((error) => {
      kit = null;
      throw error;
    });
    await kit;
  } catch {
    return say("Could not load the preview. You can still edit and save the campaign.");
  }
  if (now !== mine) return;
  mine.drawn?.stop();
  mine.drawn = null;
  mine.screen.replaceChildren();
  mine.drawn = (await kit).preview(mine.screen, payload, { lang });
  if (mine.screen.childElementCount === 0) say("Fill in the missing fields to see the preview.");
}
