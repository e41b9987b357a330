// Generates random stories in the steps of tests/conformance/screen-scenarios.json. A story looks at the phone after
// each step, and records what it sees as an `expect` step. clients/android/check replays the stories on Android.

const STEP_COUNT = 30;

/** Every time in a story, and every duration in the screen rules, is a multiple of this. */
export const TICK_MS = 500;

/** Returns a function that picks one of its arguments. The same seed gives the same picks. */
function createPicker(seed) {
  let state = Math.imul(seed, 0x9e3779b9);
  return (...choices) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return choices[Math.floor((state / 2 ** 32) * choices.length)];
  };
}

function randomPlace(pick) {
  return pick({}, {}, {}, {}, {}, { where: "/home" }, { where: "/reports" }, { delay: 2 });
}

function randomOffer(pick, id) {
  const kind = pick("banner", "toast", "modal", "survey", "survey");
  const role = pick({}, { priority: pick(1, 5, 100) }, { urgent: true }, { urgent: true }, { requested: true }, { test: true });
  const settling = kind === "survey" ? {} : pick({}, { settle_on: "completed" });
  return { id, kind, ...role, ...settling, ...randomPlace(pick) };
}

/** Yields the steps of a story. `look` returns the fields of an `expect` step for the phone as it is now. */
export function* randomStory(seed, look) {
  const pick = createPicker(seed);
  /** The offers and notices so far, by ID. */
  const messages = new Map();
  /** The IDs of the offers that the server still holds. */
  const held = new Set();
  const finished = new Set();
  let isKeyboardOpen = false;

  const offer = () => {
    const fields = randomOffer(pick, `v${messages.size}`);
    messages.set(fields.id, fields);
    held.add(fields.id);
    return { offer: fields };
  };
  const notice = () => {
    const fields = { id: `n${messages.size}`, kind: pick("banner", "toast", "modal"), ...randomPlace(pick) };
    messages.set(fields.id, fields);
    return { notice: fields };
  };
  const repeatOffer = () => held.size > 0 && { offer: messages.get(pick(...held)) };
  const withdraw = () => {
    const id = pick(...held);
    return held.delete(id) && { withdraw: id };
  };
  const request = () => held.size > 0 && { request: pick(...held) };
  const wait = () => ({ wait: TICK_MS * pick(1, 1, 2, 3, 4, 6, 11) });
  const screen = () => ({ screen: pick("home", "reports") });
  const keyboard = () => {
    isKeyboardOpen = !isKeyboardOpen && pick(true, false);
    return { keyboard: isKeyboardOpen ? "open" : "closed" };
  };
  const use = () => {
    const { view, locked } = look();
    if (!view || isKeyboardOpen) return false;
    if (locked) return { user: pick("tap", "key", "text") };
    if (finished.has(view) || !messages.has(view)) return { user: "close" };
    const action = messages.get(view).kind === "survey" ? pick("type", "type", "type", "answer", "close") : pick("text", "button", "answer", "close");
    if (action === "button") return { button: pick("missing", ...held) };
    if (action === "answer" || action === "close") finished.add(view);
    return { user: action };
  };

  for (let count = 0; count < STEP_COUNT; count++) {
    const step = pick(offer, offer, offer, offer, notice, repeatOffer, withdraw, request, screen, keyboard, wait, wait, wait, wait, use, use, use, use, use)();
    if (!step) continue;
    const viewBefore = look().view;
    yield step;
    // Most views that can open above the keyboard close it, which the scripted renderers do not simulate.
    if (isKeyboardOpen && look().view && look().view !== viewBefore) yield keyboard();
    const seen = look();
    const isSettled = (id) => finished.has(id) || (seen.acked.includes(id) && messages.get(id).kind !== "survey" && !messages.get(id).settle_on);
    for (const id of held) if (isSettled(id)) held.delete(id);
    yield { expect: seen };
  }
}
