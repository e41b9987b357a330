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
    about: "once is enough",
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
    about: "now or never",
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
    { target: "#first", title: "Freshly roasted", text: "Never older than a week when it leaves us." },
    { target: "#bag", title: "Your bag", text: "It waits for you on every device." },
  ],
};

const BANNER = { kind: "banner", title: "Free shipping this weekend", text: "On every bag, to every door." };

const MODAL = {
  kind: "modal",
  title: "A new bag every month?",
  text: "We roast it on Tuesday, and you have it on Friday. Pause whenever you like.",
  buttons: [{ text: "Yes, please" }, { text: "Not now", does: "dismiss" }],
};

const TOAST = { kind: "toast", title: "Huila is back", text: "Forty bags, roasted this morning.", buttons: [{ text: "Keep one for me" }] };

/** One click each: what the options are for, seen at work. `with` is laid over what the kind gives. */
export const SPECIAL = [
  { name: "On both at once", about: "Look at both: the first to finish wins, and the other sees how far it is.", kind: "survey", with: { targets: "all" } },
  { name: "One for each device", about: "A delivery for the phone and one for the laptop.", kind: "banner", with: { scope: "device" } },
  { name: "Gone in 20 s", about: "It expires, also while a device shows it.", kind: "survey", with: { ttl: "20s" } },
  { name: "Once in a minute", about: "It has a window of its own. When that has closed, the same id is new again.", kind: "banner", with: { window: "1m" } },
  { name: "Snooze 10 s", about: "Dismissed, it comes back after ten seconds.", kind: "tour", with: { snooze: "10s" } },
  { name: "Jumps the queue", about: "With priority 50 it is the next to be shown.", kind: "survey", with: { priority: 50 } },
];

/** Whether something wants a person's attention to itself: of that there is one at a time on a screen. A banner stands beside it. */
export function isAlone(payload) {
  return payload?.kind !== "banner";
}

/** What is published, with an id of its own: `survey-1`, `survey-2`, … */
export function engagement(kind, id, more = {}) {
  return { id, ...KINDS[kind].make(), ...more };
}
