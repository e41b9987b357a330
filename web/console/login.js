// The way in: a key is asked for and checked. It stands in the document only while it is typed.

import { Api, Refused } from "./api.js";
import { h } from "./dom.js";
import { UnsupportedRole, identify } from "./roles.js";

/** What is said to a key that does not get in; each names what is missing. */
export function refusal(error) {
  if (error instanceof UnsupportedRole) return error.message;
  if (!(error instanceof Refused)) return "The node did not respond. Is it running?";
  if (error.status === 401)
    return "Invalid API key. Keys are configured in auth.api_keys. A key that the node generated is in secrets.toml in its data directory.";
  if (error.status === 403) return `This key lacks permission: ${error.message}. Keys and their roles are configured in auth.api_keys.`;
  return `The node returned HTTP ${error.status}: ${error.message}`;
}

/** Checks a key: returns an API client that uses it and the key's name and role, or throws. */
export async function enter(base, key) {
  const api = new Api(base, key);
  return { api, caller: await identify(api) };
}

/** The form. `state`: `{said, isBusy}`; `submit` gets the event. */
export function login(state, submit) {
  return h(
    "form",
    { class: "card login", onsubmit: submit, key: "login", "aria-labelledby": "login-title" },
    h("h1", { id: "login-title" }, h("span", { class: "mark", "aria-hidden": "true" }), "engage console"),
    h("p", { class: "hint" }, "Manage campaigns, read their results and monitor the cluster."),
    // Password managers file a key under a name.
    h("input", {
      class: "unseen",
      type: "text",
      name: "username",
      autocomplete: "username",
      value: "engage console",
      tabindex: -1,
      "aria-hidden": "true",
      readonly: true,
    }),
    h("label", { for: "key" }, "API key ", h("span", { class: "hint" }, "with the role read, editor or admin")),
    h("input", {
      id: "key",
      name: "key",
      type: "password",
      autocomplete: "current-password",
      autocapitalize: "off",
      spellcheck: "false",
      required: true,
      autofocus: true,
      maxlength: 1024,
      "aria-describedby": "login-said",
    }),
    h("p", { id: "login-said", role: "alert", class: "bad" }, state.said ?? ""),
    h("button", { class: "main", disabled: state.isBusy }, state.isBusy ? "Checking…" : "Log in"),
    h("p", { class: "hint small" }, "The key is stored in this tab until you log out or close the tab. It is sent only to this node."),
  );
}
