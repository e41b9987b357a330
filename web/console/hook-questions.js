// What is asked before a webhook is made, changed, sent to again, given another secret or ended; and before a reader is ended. Shown as `dialogs.js` shows all questions.

import { Refused } from "./api.js";
import { start } from "./cursor.js";
import { h } from "./dom.js";
import { count, date, plural } from "./format.js";
import { pathOf } from "./hooks.js";
import { OUTCOMES } from "./outcome-table.js";
import { attempt } from "./parse-input.js";
import { reading } from "./value-field.js";
import { BATCH_SIZE } from "./value-types.js";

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
    title: hook ? `Edit ${hook.name}` : "New webhook",
    verb: hook ? "Save" : "Create",
    text: [hook ? "The webhook keeps its secret and its position in the outcome feed." : "New outcomes are sent to your URL in signed requests. Failed requests are retried until they succeed."],
    values,
    form: (typed, fill) => [
      !hook &&
        field("Name", { name: "name", maxlength: 56, placeholder: "warehouse", value: typed.name, oninput: (event) => fill({ name: event.target.value }) }),
      field("URL", { name: "url", type: "url", placeholder: "https://…", value: typed.url, oninput: (event) => fill({ url: event.target.value }) }),
      picks(names, typed.outcomes, (outcomes) => fill({ outcomes })),
      h(
        "p",
        { key: "campaigns" },
        h("label", { for: "campaigns" }, "Engagement IDs ", h("span", { class: "hint" }, "One per line. Leave empty for all")),
        h("textarea", { id: "campaigns", rows: 2, spellcheck: "false", value: typed.campaigns, oninput: (event) => fill({ campaigns: event.target.value }) }),
      ),
      field("Batch size", {
        name: "batch",
        after: reading("hook-batch", BATCH_SIZE, String(typed.batch)),
        value: String(typed.batch),
        oninput: (event) => fill({ batch: event.target.value }),
      }),
    ],
    act: (api, { name, url, outcomes, campaigns, batch }) => {
      const isTaken = !hook && all.some((one) => one.name === name.trim());
      if (isTaken) throw new Error("a webhook with this name already exists");
      const { value: size, error } = attempt(() => BATCH_SIZE(String(batch)).value);
      if (error) throw new Error(`invalid batch size: ${error}`);
      return api.call("PUT", pathOf(name.trim()), { body: { url: url.trim(), outcomes, campaigns: lines(campaigns), batch: size } });
    },
    done: ({ name, secret }) => (secret ? { said: `Created ${name}. Use this secret to verify the signatures of its requests:`, secret } : null),
  };
}

function field(label, { after, ...props }) {
  return h(
    "p",
    { key: props.name },
    h("label", { for: `hook-${props.name}` }, label),
    h("input", { id: `hook-${props.name}`, required: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false", "aria-describedby": after?.props.id, ...props }),
    after,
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
    h("legend", {}, "Outcomes ", h("span", { class: "hint" }, "Leave unchecked for all")),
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
    text: ["The webhook resends outcomes from the position that you choose, then continues with new ones. The receiver can detect duplicates by their cursors."],
    values: { from: "oldest", cursor: "" },
    form: (typed, fill) => [
      h(
        "fieldset",
        { class: "boxes ways", key: "from" },
        h("legend", {}, "Start from"),
        choice("oldest", "the oldest retained outcome", typed, fill),
        choice("cursor", "the outcome after a cursor", typed, fill),
      ),
      typed.from === "cursor" &&
        field("Cursor", { name: "cursor", placeholder: "0-123.…", value: typed.cursor, oninput: (event) => fill({ cursor: event.target.value }) }),
    ],
    act: (api, { from, cursor }) => (from === "oldest" ? fromOldest(api, hook, shards) : fromCursor(api, hook, cursor.trim())),
    done: ({ behind }) => `Replay started: ${plural(behind, "outcome")} to process.`,
  };
}

const replayAfter = (api, hook, after) => api.call("POST", pathOf(hook.name, "replay"), { body: { after } });

async function fromCursor(api, hook, cursor) {
  try {
    return await replayAfter(api, hook, cursor);
  } catch (error) {
    if (error instanceof Refused && error.problem.oldest)
      throw new Error("some outcomes after this cursor are no longer retained; start from the oldest retained outcome");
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
    verb: "Rotate secret",
    text: ["The webhook gets a new secret. For 24 hours, requests are signed with both the old and the new secret, so the receiver can switch without losing outcomes."],
    act: (api) => api.call("POST", pathOf(hook.name, "rotate")),
    done: ({ secret, both_sign_until: until }) => ({ said: `Created a new secret for ${hook.name}. The old secret is valid until ${date(until)}.`, secret }),
  };
}

/** Ends it. */
export function end(hook) {
  return {
    title: `Delete ${hook.name}?`,
    verb: "Delete webhook",
    isDanger: true,
    text: [
      `No more outcomes will be sent to ${hook.url}${hook.behind > 0 ? `, including the ${count(hook.behind)} still pending` : ""}. The webhook's secret and feed position are deleted.`,
    ],
    act: (api) => api.call("DELETE", pathOf(hook.name)),
    done: () => null,
  };
}

/** Ends a named reader. */
export function endReader(reader) {
  return {
    title: `Delete reader ${reader.name}?`,
    verb: "Delete reader",
    isDanger: true,
    text: ["The reader's position is deleted, and outcomes are no longer retained for it. If it reads again, it starts from the oldest retained outcome."],
    act: (api) => api.call("DELETE", `v1/outcomes/readers/${encodeURIComponent(reader.name)}`),
    done: () => null,
  };
}
