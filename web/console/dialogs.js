// Questions before something is done that can't be taken back at once, and the answer to it.

import { h } from "./dom.js";
import { dryRun } from "./dry-run.js";
import { plural } from "./format.js";

const path = (...parts) => parts.map(encodeURIComponent).join("/");

/** Drains a node. `cluster` and `figures` are the latest responses of the two routes. */
export function drain(node, cluster, figures) {
  const route = `v1/cluster/nodes/${path(node.name)}/drain`;
  const reconnect = `asks ${plural(node.connections ?? 0, "client")} to reconnect elsewhere`;
  return {
    title: `Drain ${node.name}?`,
    verb: `Drain ${node.name}`,
    text: [
      node.edge ? `The node ${reconnect}.` : `The node hands ${plural(node.leaders, "shard")} over to new leaders and ${reconnect}. It keeps its replicas.`,
      "Restart the node to end the drain.",
    ],
    dryRun: dryRun({ cluster, figures }, "POST", route),
    act: (api) => api.call("POST", route),
    done: ({ warnings }) => (warnings?.length ? { said: `Draining ${node.name}.`, warnings } : null),
  };
}

/** Takes a node out for good. `cluster`: with its other nodes and its shards. */
export function remove(node, cluster, figures) {
  const { nodes, shards } = cluster;
  const route = `v1/cluster/nodes/${path(node.name)}`;
  const others = nodes.filter(({ name, state, edge, replaced }) => name !== node.name && state !== "leaving" && !edge && !replaced).length;
  const isTakenOver = shards.every(({ voters }) => !voters.includes(node.name) || voters.length <= others);
  const replicas = plural(node.replicas, "replica");
  const rest = isTakenOver ? `Other nodes take over its ${replicas}.` : `No other node can take over its ${replicas}, so each shard will have ${plural(others, "replica")}.`;
  return {
    title: `Permanently remove ${node.name}?`,
    verb: `Remove ${node.name}`,
    typed: node.name,
    isDanger: true,
    text: [`${node.replicas === 0 ? "The node holds no replicas." : rest} Its node ID is never reused. To rejoin, the node needs an empty data directory.`],
    dryRun: dryRun({ cluster, figures }, "DELETE", route),
    act: (api) => api.call("DELETE", route),
    done: ({ warnings }) => ({ said: `Removing ${node.name}. It leaves the list when it no longer holds any replicas.`, warnings }),
  };
}

/** Withdraws a delivery. */
export function withdraw(user, delivery) {
  return {
    title: `Withdraw ${delivery.id}?`,
    verb: "Withdraw delivery",
    isDanger: true,
    text: [`This delivery will no longer be offered to ${user}${delivery.holders?.length ? ` and will be removed from ${delivery.holders.join(", ")}` : ""}.`],
    act: (api) => api.call("DELETE", `v1/users/${path(user)}/engagements/${path(delivery.id)}`),
    done: ({ state, reason, step }) =>
      state === "withdrawn"
        ? `Withdrew ${delivery.id} at step ${step}.`
        : `${delivery.id} was already settled: ${state.replaceAll("_", " ")}${reason ? `, ${reason.replaceAll("_", " ")}` : ""}, step ${step}.`,
  };
}

/**
 * What stands in the dialog. `state`: `{question, typed, values, isBusy, progress, said, fault, secret, isDone}`; `actions`: `{type, fill, beginAnew, putAside, copy, confirm, close}`. A question may have a `form` of
 * its own, which begins with its `values`, and shows a `fault` at the field that it belongs to; one that `resumes` begins with what was typed when one of the same name was closed, by Escape or, where
 * it `isNew`, by Cancel, unless that `isTaken`: done by then, at least in part. `closed` hears of that, and gives what is to be said then, or null. `resumed` says what of that holds by now, and
 * `isWritten` whether somebody would miss it. An error with an `instead` leads to another question. `size`: "wide" or "studio" for a large form; `isReady`: whether it has come so far that it can be
 * done; `back`: `{label, isThere, go}`, a way to an earlier choice, or to what it began with.
 * A question with `buttons` renders its own submit buttons, and a `panel` above them. The pressed button's value becomes `values.intent`.
 * A question with a `dryRun` cannot be confirmed until that has returned its `warnings`.
 */
export function dialog(state, actions) {
  const { question, typed, values, isBusy, progress, said, fault, secret, isDone, isChecking, warnings = [] } = state;
  const { title, text, verb, typed: wanted, isDanger, size, form, back } = question;
  const isBegun = question.isReady?.(values) ?? true;
  const isReady = !isBusy && !isChecking && (!wanted || typed === wanted);
  const submit = (event) => {
    if (question.buttons) actions.fill({ intent: event.submitter?.value });
    actions.confirm(event);
  };
  const main = () => h("button", { class: isDanger ? "main danger" : "main", disabled: !isReady, key: "go" }, isBusy ? "…" : verb);
  return h(
    "form",
    { onsubmit: submit, key: title, class: isDone ? undefined : size },
    // In the midst of a large form Enter sends nothing: what it sends is on many screens at once. Enter presses the first button that could send, and this one can't.
    size === "studio" && !isDone && h("button", { disabled: true, hidden: true, key: "enter" }),
    h("h2", { id: "question" }, title),
    h("div", { id: "consequences" }, !isDone && text.map((line, index) => h("p", { key: index }, line))),
    (question.dryRun || warnings.length > 0) &&
      h(
        "div",
        { class: "warnings", role: "status", key: "warnings" },
        isChecking && h("p", { class: "hint" }, "Checking the effect on zones…"),
        warnings.map((warning) => h("p", { class: "warning" }, warning)),
      ),
    wanted &&
      !isDone &&
      h(
        "p",
        {},
        h("label", { for: "typed" }, "Type ", h("code", {}, wanted), " to confirm"),
        h("input", { id: "typed", autocomplete: "off", autocapitalize: "off", spellcheck: "false", oninput: actions.type }),
      ),
    // What is typed while it is being done would be lost.
    form && !isDone && h("div", { class: "fields", inert: isBusy, key: "fields" }, form(values, actions.fill, fault)),
    // What came of it stands by the buttons: in a large form these stay in sight, whatever part of it is read.
    h(
      "div",
      { class: "foot", key: "foot" },
      isBusy && progress && h("p", { role: "status", class: "hint", key: "progress" }, progress),
      h("p", { role: "alert", class: isDone ? "done" : "bad", key: "said" }, said ?? ""),
      secret && shownOnce(state, actions),
      !isDone && question.panel?.(state, actions),
      h(
        "div",
        { class: "buttons" },
        back?.isThere(values) &&
          !isDone &&
          h("button", { type: "button", class: "quiet back", disabled: isBusy, onclick: () => back.go(actions), key: "back" }, back.label),
        h("button", { type: "button", onclick: actions.close, key: "close" }, isDone ? "Close" : "Cancel"),
        !isDone && isBegun && (question.buttons?.(state, actions) ?? main()),
      ),
    ),
  );
}

/** A secret that nobody can ask for again. */
function shownOnce({ secret, isCopied }, actions) {
  return h(
    "div",
    { class: "once", key: "secret" },
    h("label", { for: "secret" }, "Secret"),
    h("input", { id: "secret", readonly: true, value: secret, spellcheck: "false", onfocus: (event) => event.target.select() }),
    h("button", { type: "button", onclick: actions.copy }, "Copy"),
    h("p", { role: "status" }, isCopied ?? "Copy it now. It won't be shown again."),
  );
}
