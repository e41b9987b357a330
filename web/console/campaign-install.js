// The script tag that shows campaigns on a page, with a button that copies it.

import { h } from "./dom.js";

const BUILT_IN_KINDS = ["banner", "toast", "modal", "survey", "tour"];
/** The node's URL, which has a path if a proxy serves it under one. */
const NODE_URL = new URL("../", import.meta.url);

/** @param {URL} base */
export function scriptTag(base) {
  const url = base.pathname === "/" ? "" : ` data-url="${base.href.replace(/\/$/, "")}"`;
  return `<script type="module" src="${base.href}engage-ui.js"${url} data-token-url="/engage-token"></script>`;
}

/** Copies the tag and returns a status message. Browsers offer the clipboard only over HTTPS or on localhost. */
export async function copyScriptTag() {
  try {
    await navigator.clipboard.writeText(scriptTag(NODE_URL));
    return "Copied.";
  } catch {
    const tag = document.getElementById("script-tag");
    if (tag) getSelection()?.selectAllChildren(tag);
    return "Copy the selected text manually.";
  }
}

/**
 * @param {{kind?: string | null}} campaign
 * @param {string} status The result of the last copy.
 * @param {() => void} copy
 */
export function installSection({ kind }, status, copy) {
  /** @type {(text: string) => unknown} */
  const code = (text) => h("code", {}, text);
  return h(
    "section",
    { class: "card install", key: "install", "aria-labelledby": "install-title" },
    h(
      "div",
      { class: "heading" },
      h("h3", { id: "install-title" }, "Install"),
      h("button", { type: "button", class: "small", onclick: copy }, "Copy script tag"),
      h("span", { class: "hint", role: "status" }, status),
    ),
    h("pre", { id: "script-tag" }, scriptTag(NODE_URL)),
    h(
      "p",
      { class: "hint" },
      "Add this tag to your pages once, for all campaigns. Serve ",
      code("/engage-token"),
      " from your own server, and add your site's origin to ",
      code("http.allowed_origins"),
      ". If users reach the cluster at another URL, change the URL in the tag.",
    ),
    !BUILT_IN_KINDS.includes(kind ?? "") &&
      h("p", { class: "hint" }, "This campaign has a custom payload, so your own code must display it."),
  );
}
