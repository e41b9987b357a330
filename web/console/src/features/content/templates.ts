import type { Definition, Engagement } from "@/api/types";
import { CHECKLIST, type ChoiceQuestion, type Payload, type Question, type Score } from "./payload";

export interface Template {
  id: string;
  label: string;
  description: string;
  definition: Definition;
}

function template(id: string, label: string, description: string, engagement: Engagement): Template {
  return { id, label, description, definition: { name: label, audience: "everyone", engagement } };
}

function ignoringCap({ definition, ...rest }: Template): Template {
  return { ...rest, definition: { ...definition, ignore_cap: true } };
}

function openedByUser({ definition, ...rest }: Template): Template {
  return { ...rest, definition: { ...definition, on_request: "repeat", automatic: false } };
}

function openedByLink({ definition, ...rest }: Template): Template {
  return { ...rest, definition: { ...definition, automatic: false } };
}

function afterEvent(event: string, { definition, ...rest }: Template): Template {
  return { ...rest, definition: { ...definition, trigger: { event } } };
}

function view(payload: Payload, options?: Partial<Engagement>): Engagement {
  return { payload: { ...payload, lang: "en" }, ...options };
}

// Without the group, closing one survey would show the next immediately.
const survey = (...questions: Question[]): Engagement =>
  view({ kind: "survey", questions, thanks: "Thank you!" }, { group: "surveys", spacing: "1d" });
const comment = (title: string): Question => ({ id: "why", type: "text", title, optional: true });

function rating(score: Score, title: string, low: string, high: string): Question {
  return { id: score, type: "rating", score, title, low, high, ...(score === "csat" && { look: "stars" }) };
}

const nps = survey(
  rating("nps", "How likely are you to recommend us to a friend?", "Not at all likely", "Very likely"),
  comment("What is the main reason for your score?"),
);
const email = { payload: nps.payload };
const csat = survey(
  rating("csat", "How satisfied are you with your experience?", "Very dissatisfied", "Very satisfied"),
  comment("What could we do better?"),
);
const ces = survey(
  { ...rating("ces", "How easy was it to finish your task?", "Very hard", "Very easy"), next: [{ min: 5, to: "end" }] },
  comment("What made it hard?"),
);
const choices = ["Dark mode", "Exports", "A mobile app"].map((text, index) => ({ id: `choice_${index + 1}`, text }));
const poll = survey({ id: "poll", type: "one", title: "What should we build next?", choices, other: true });

const toChoices = (texts: Record<string, string>): ChoiceQuestion["choices"] =>
  Object.entries(texts).map(([id, text]) => ({ id, text }));
const fit = survey(
  {
    id: "fit",
    type: "one",
    title: "How would you feel if you could no longer use our product?",
    choices: toChoices({ very: "Very disappointed", somewhat: "Somewhat disappointed", not: "Not disappointed" }),
  },
  { ...comment("What is the main benefit that you get from it?"), id: "benefit" },
  { ...comment("How could we improve it for you?"), id: "improve" },
);
const reasons = toChoices({
  price: "It costs too much",
  features: "A feature is missing",
  usability: "It is hard to use",
  switched: "I am switching to another product",
  unneeded: "I no longer need it",
});
// A user who cancels may not return, so it waits for neither the cap nor the other surveys.
const cancellation = view(
  {
    kind: "survey",
    questions: [
      {
        id: "reason",
        type: "one",
        title: "What is your main reason for cancelling?",
        choices: reasons,
        other: true,
        shuffle: true,
      },
      comment("What could we have done better?"),
    ],
    thanks: "Thank you!",
  },
  { priority: 50 },
);
const feedback = view({
  kind: "survey",
  questions: [{ id: "feedback", type: "text", title: "What would you like to tell us?", max: 1000 }],
  thanks: "Thank you!",
  record_page: true,
});

const tryButton = { id: "primary", text: "Try it", href: "/settings" };
const banner = view({ kind: "banner", title: "Dark mode is here", push: true, buttons: [tryButton] });
const maintenance = view(
  { kind: "banner", title: "Scheduled maintenance", text: "We will be offline on Sunday at 02:00 UTC.", push: true },
  { settle_on: "completed", priority: 100 },
);
const toast = view({ kind: "toast", title: "Exports are now faster", text: "Large tables export in seconds." });
const modal = view(
  {
    kind: "modal",
    title: "Our terms have changed",
    text: "The new terms take effect next month.",
    buttons: [
      { id: "primary", text: "I agree" },
      { id: "later", text: "Later", does: "dismiss" },
    ],
  },
  { snooze: "1d" },
);
const tour = view({
  kind: "tour",
  if_missing: "show",
  record_stops: true,
  stops: [
    { title: "Welcome", text: "Take a 30-second tour of the basics." },
    { title: "Find anything", text: "Search from any page.", target: "#search" },
    { title: "You are all set" },
  ],
});
// It stays open for days, so every device shows it.
const checklist = view(
  {
    kind: CHECKLIST,
    title: "Get started",
    items: [
      { id: "basics", text: "Learn the basics" },
      { id: "profile", text: "Complete your profile", href: "/settings" },
      { id: "invite", text: "Invite a colleague", href: "/team", event: "member_invited" },
    ],
    thanks: "You are all set!",
  },
  { targets: "all" },
);

export const TEMPLATE_GROUPS = {
  Surveys: [
    template("nps", "NPS survey", "Measure loyalty from 0 to 10, and ask why.", nps),
    template("csat", "CSAT survey", "Rate satisfaction with five stars.", csat),
    template("ces", "Effort survey (CES)", "Find out how easy a task was.", ces),
    template("poll", "Poll", "Ask one question with a few choices.", poll),
    template("fit", "Product-market fit", "Find out how many users would miss your product.", fit),
    afterEvent(
      "subscription_cancelled",
      ignoringCap(
        template("cancellation", "Cancellation reasons", "Ask users why they leave, when they cancel.", cancellation),
      ),
    ),
    openedByUser(template("feedback", "Feedback button", "Opens whenever a user clicks your button.", feedback)),
    openedByLink(template("email", "Email survey", "Send personal links. It is not shown in your app.", email)),
  ],
  Messages: [
    template("banner", "Banner", "Announce news across the page.", banner),
    ignoringCap(
      template("maintenance", "Maintenance notice", "Goes before other banners, and stays until closed.", maintenance),
    ),
    template("toast", "Toast", "Show a short note in a corner, once.", toast),
    template("modal", "Modal", "Ask for a decision. “Later” snoozes for a day.", modal),
  ],
  "Tours and more": [
    template("tour", "Tour", "Guide users through your app.", tour),
    template("checklist", "Onboarding checklist", "List the first tasks, and tick them off.", checklist),
    template("custom", "Custom", "Send JSON that your app renders.", { payload: { message: "Hello", lang: "en" } }),
  ],
};

export const TEMPLATES: Template[] = Object.values(TEMPLATE_GROUPS).flat();
