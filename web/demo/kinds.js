// What the publisher of the demo publishes: the kinds that the ready-made views draw, a notice, and some special ones. A single publish says itself how many steps it has and when it is over.

/** The kinds, as they are first published. `make` gives what goes to the node beside the id. */
export const KINDS = {
  survey: {
    name: "Survey",
    about: "three questions",
    make: () => ({ steps: SURVEY.questions.length, settle_on: "completed", payload: SURVEY }),
  },
  tour: {
    name: "Tour",
    about: "four stops",
    make: () => ({ steps: TOUR.stops.length, settle_on: "completed", payload: TOUR }),
  },
  banner: {
    name: "Banner",
    about: "shown once",
    make: () => ({ settle_on: "shown", payload: BANNER }),
  },
  modal: {
    name: "Modal",
    about: "in the center",
    make: () => ({ settle_on: "completed", payload: MODAL }),
  },
  toast: {
    name: "Toast",
    about: "in the corner",
    make: () => ({ settle_on: "completed", payload: TOAST }),
  },
  notice: {
    name: "Notice",
    about: "online only",
    make: () => ({ mode: "fire_and_forget", payload: { text: "Your order is out for delivery" } }),
  },
};

const SURVEY = {
  kind: "survey",
  questions: [
    { id: "nps", type: "rating", score: "nps", title: "How likely are you to recommend Kaffa to a friend?", low: "Not likely", high: "Very likely" },
    {
      id: "reason",
      type: "one",
      title: "What is the main reason?",
      choices: [
        { id: "taste", text: "The taste" },
        { id: "freshness", text: "How fresh it is" },
        { id: "price", text: "The price" },
        { id: "delivery", text: "The delivery" },
      ],
    },
    { id: "better", type: "text", title: "What could we do better?", optional: true, max: 300 },
  ],
};

const TOUR = {
  kind: "tour",
  stops: [
    { target: "#search", title: "Find your roast", text: "Search by taste: try “chocolate” or “bright”." },
    { target: "#star", title: "Keep favourites", text: "A star keeps a coffee at the top of your list." },
    { target: "#first", title: "Freshly roasted", text: "Shipped within a week of roasting." },
    { target: "#bag", title: "Your bag", text: "Your bag is saved across all your devices." },
  ],
};

const BANNER = { kind: "banner", title: "Free shipping this weekend", text: "On all orders, with no minimum.", push: true };

const MODAL = {
  kind: "modal",
  title: "A new bag every month?",
  text: "Roasted on Tuesday, delivered by Friday. Pause whenever you like.",
  buttons: [{ text: "Yes, please" }, { text: "Not now", does: "dismiss" }],
};

const TOAST = { kind: "toast", title: "Huila is back", text: "Forty bags, roasted this morning.", buttons: [{ text: "Keep one for me" }] };

/** One click each: what the options are for, seen at work. `with` is laid over what the kind gives. */
export const SPECIAL = [
  { name: "Both devices", about: "Offered to both devices, with progress kept in sync. The first to finish wins.", kind: "survey", with: { targets: "all" } },
  { name: "Once per device", about: "The phone and the laptop each get their own delivery.", kind: "banner", with: { scope: "device" } },
  { name: "Expires in 20 s", about: "Expires even while it is on screen.", kind: "survey", with: { ttl: "20s" } },
  { name: "Once per minute", about: "Uses a one-minute window. After the window closes, the same ID can be delivered again.", kind: "banner", with: { window: "1m" } },
  { name: "Snooze 10 s", about: "Reappears ten seconds after it is dismissed.", kind: "tour", with: { snooze: "10s" } },
  { name: "High priority", about: "Has priority 50, so it is shown next.", kind: "survey", with: { priority: 50 } },
];

/** Whether something wants a person's attention to itself: of that there is one at a time on a screen. A banner stands beside it. */
export function isAlone(payload) {
  return payload?.kind !== "banner";
}

/** What is published, with an id of its own: `survey-1`, `survey-2`, … */
export function engagement(kind, id, more = {}) {
  return { id, ...KINDS[kind].make(), ...more };
}
