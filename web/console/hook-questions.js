// What is asked before a webhook is made, changed, sent to again, given another secret or ended; and before a reader is ended. Shown as `dialogs.js` shows all questions.

import { Refused } from "./api.js";
import { start } from "./cursor.js";
import { h } from "./dom.js";
import { count, date, plural } from "./format.js";
import { pathOf } from "./hooks.js";
import { OUTCOMES } from "./outcome-table.js";

const lines = (text) => [...new Set(text.split("\n").map((line) => line.trim()))].filter(Boolean);

/** Makes a webhook (`hook` is null), or changes one. `all`: those that there are. */
export function put(hook, all) {
  const values = {
    name: hook?.name ?? "",
    url: hook?.url ?? "",
    outcomes: hook?.outcomes ?? [],
    campaigns: (hook?.campaigns ?? []).join("\n"),
    batch: hook?.batch ?? 100,
  };
  // A webhook of a later version may have others, which stay.
  const names = [...new Set([...OUTCOMES, ...values.outcomes])];
  return {
    title: hook ? `Change ${hook.name}` : "New webhook",
    verb: hook ? "Save" : "Make it",
    text: [hook ? "It goes on from where it is, with its secret." : "What happens from now on is sent to a URL of yours, signed, and again until it arrives."],
    values,
    form: (typed, fill) => [
      !hook &&
        field("Name", { name: "name", maxlength: 56, placeholder: "warehouse", value: typed.name, oninput: (event) => fill({ name: event.target.value }) }),
      field("URL", { name: "url", type: "url", placeholder: "https://…", value: typed.url, oninput: (event) => fill({ url: event.target.value }) }),
      picks(names, typed.outcomes, (outcomes) => fill({ outcomes })),
      h(
        "p",
        { key: "campaigns" },
        h("label", { for: "campaigns" }, "Only of these engagements ", h("span", { class: "hint" }, "one on each line; none: all")),
        h("textarea", { id: "campaigns", rows: 2, spellcheck: "false", value: typed.campaigns, oninput: (event) => fill({ campaigns: event.target.value }) }),
      ),
      field("Most at a time", {
        name: "batch",
        type: "number",
        min: 1,
        max: 1000,
        value: String(typed.batch),
        oninput: (event) => fill({ batch: event.target.value }),
      }),
    ],
    act: (api, { name, url, outcomes, campaigns, batch }) => {
      const isTaken = !hook && all.some((one) => one.name === name.trim());
      if (isTaken) throw new Error("there is a webhook of that name");
      return api.call("PUT", pathOf(name.trim()), { body: { url: url.trim(), outcomes, campaigns: lines(campaigns), batch: Number(batch) } });
    },
    done: ({ name, secret }) => (secret ? { said: `${name} is made. Its receiver checks with this secret what it is sent:`, secret } : null),
  };
}

function field(label, props) {
  return h(
    "p",
    { key: props.name },
    h("label", { for: `hook-${props.name}` }, label),
    h("input", { id: `hook-${props.name}`, required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...props }),
  );
}

function picks(names, picked, change) {
  const box = (name) =>
    h(
      "label",
      { key: name },
      h("input", {
        type: "checkbox",
        checked: picked.includes(name),
        onchange: (event) => change(names.filter((one) => (one === name ? event.target.checked : picked.includes(one)))),
      }),
      ` ${name.replaceAll("_", " ")}`,
    );
  return h(
    "fieldset",
    { class: "boxes", key: "outcomes" },
    h("legend", {}, "Only these outcomes ", h("span", { class: "hint" }, "none: all")),
    names.map(box),
  );
}

/** Sends again what was sent. `shards`: how many the cluster has. */
export function replay(hook, shards) {
  const choice = (value, label, typed, fill) =>
    h(
      "label",
      { key: value },
      h("input", { type: "radio", name: "from", value, checked: typed.from === value, onchange: () => fill({ from: value }) }),
      ` ${label}`,
    );
  return {
    title: `Replay to ${hook.name}?`,
    verb: "Replay",
    text: ["What came after a place is sent again, and then what is new. A receiver knows by the cursors what it has had."],
    values: { from: "oldest", cursor: "" },
    form: (typed, fill) => [
      h(
        "fieldset",
        { class: "boxes ways", key: "from" },
        h("legend", {}, "From where"),
        choice("oldest", "the oldest outcome that is kept", typed, fill),
        choice("cursor", "behind a cursor, as outcomes bear it", typed, fill),
      ),
      typed.from === "cursor" &&
        field("Cursor", { name: "cursor", placeholder: "0-123.…", value: typed.cursor, oninput: (event) => fill({ cursor: event.target.value }) }),
    ],
    act: (api, { from, cursor }) => (from === "oldest" ? fromOldest(api, hook, shards) : fromCursor(api, hook, cursor.trim())),
    done: ({ behind }) => `It is sent again: ${plural(behind, "outcome")} to look through.`,
  };
}

const replayAfter = (api, hook, after) => api.call("POST", pathOf(hook.name, "replay"), { body: { after } });

async function fromCursor(api, hook, cursor) {
  try {
    return await replayAfter(api, hook, cursor);
  } catch (error) {
    if (error instanceof Refused && error.problem.oldest)
      throw new Error("what came after this cursor is no longer kept in full; choose the oldest that is kept");
    throw error;
  }
}

/** From the start of all; where that is no longer kept, the node says what is. */
async function fromOldest(api, hook, shards) {
  try {
    return await replayAfter(api, hook, start(shards));
  } catch (error) {
    if (error instanceof Refused && error.problem.oldest) return replayAfter(api, hook, error.problem.oldest);
    throw error;
  }
}

/** Gives it another secret. */
export function rotate(hook) {
  return {
    title: `Rotate the secret of ${hook.name}?`,
    verb: "Rotate it",
    text: ["It gets a new one. For 24 hours what is sent is signed with both, so that its receiver can change over without losing anything."],
    act: (api) => api.call("POST", pathOf(hook.name, "rotate")),
    done: ({ secret, both_sign_until: until }) => ({ said: `The new secret of ${hook.name}. The old one is good until ${date(until)}.`, secret }),
  };
}

/** Ends it. */
export function end(hook) {
  return {
    title: `Delete ${hook.name}?`,
    verb: "Delete it",
    isDanger: true,
    text: [
      `Nothing is sent to ${hook.url} any more${hook.behind > 0 ? `, also not the ${count(hook.behind)} that wait` : ""}. Its secret and its place are forgotten.`,
    ],
    act: (api) => api.call("DELETE", pathOf(hook.name)),
    done: () => null,
  };
}

/** Ends a named reader. */
export function endReader(reader) {
  return {
    title: `End the reader ${reader.name}?`,
    verb: "End it",
    isDanger: true,
    text: ["Its place is forgotten, and nothing is kept for it any more. Should it read again, it begins with the oldest outcome that is kept."],
    act: (api) => api.call("DELETE", `v1/outcomes/readers/${encodeURIComponent(reader.name)}`),
    done: () => null,
  };
}
