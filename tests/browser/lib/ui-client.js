// The client as the views see it, for tests that need no node: it notes what is said of each delivery in `said`, as `[id, word, …]`.

import * as kit from "/engage-ui.js";

const listeners = new Set();
window.kit = kit;
window.said = [];
window.client = {
  deliveries: [],
  on(name, listener) {
    const one = { name, listener };
    listeners.add(one);
    return () => listeners.delete(one);
  },
  allows: () => true,
  isVisible: () => !document.hidden,
  state: { name: "open" },
};

/** Offers a payload. Gives back nothing: `deliveries[id]` is what was made. */
window.deliveries = {};
window.offer = (payload, { id = "it", steps = payload?.questions?.length || payload?.stops?.length || 1, settleOn = "completed", nextStep = 1, data = null, priority = 0, ...more } = {}) => {
  const own = {};
  const abort = new AbortController();
  const say = (word, ...more) => {
    window.said.push([id, word, ...more.filter((part) => part !== undefined)]);
    return Promise.resolve({});
  };
  const leave = () => {
    client.deliveries = client.deliveries.filter((one) => one !== delivery);
  };
  const delivery = {
    ...{ id, window: "w", payload, steps, settleOn, nextStep, data, priority, signal: abort.signal, state: "offered", ...more },
    on: (name, listener) => ((own[name] = listener), () => delete own[name]),
    shown: () => {
      if (settleOn === "shown") delivery.state = "completed";
      return say("shown");
    },
    step: (step, answers) => say("step", step, answers),
    complete: (answers) => (leave(), say("complete", answers)),
    dismiss: (answers) => (leave(), say("dismiss", answers)),
    close: () => (leave(), say("close")),
    // It tells other tabs, and no server.
    setVisible: (visible) => void (delivery.isOnScreen = visible),
    defer: () => void (delivery.isDeferred = true),
    resume: () => ((delivery.isDeferred = false), true),
    update: (next) => ((delivery.payload = next), own.update?.()),
    progress: (step, answers) => (Object.assign(delivery, { nextStep: step, data: answers }), own.progress?.()),
    withdraw: (reason) => (leave(), abort.abort(reason)),
  };
  window.deliveries[id] = delivery;
  client.deliveries = [...client.deliveries, delivery];
  for (const { name, listener } of [...listeners]) if (name === "offer") listener(delivery);
};
/** Tells of a payload that is not repeated. */
window.notice = (payload, id = "it") => {
  const seen = () => void window.said.push([id, "seen"]);
  for (const { name, listener } of [...listeners]) if (name === "notice") listener({ id, payload, at: 0, seen });
};
window.isReady = true;
