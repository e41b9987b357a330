// What a new campaign can begin with: good examples, to be changed. Each is a payload as any publisher would write it.

import { draftOf, fresh } from "./draft.js";

const rating = (id, score, title, low, high) => ({ id, type: "rating", score, title, low, high });

/** `{name, label, words, payload}` in groups. `name`: what the campaign is called at first. */
export const EXAMPLES = [
  {
    label: "Surveys",
    examples: [
      {
        name: "nps",
        label: "Recommendation",
        words: "0 to 10 rating and a reason (NPS)",
        payload: {
          kind: "survey",
          questions: [
            rating("nps", "nps", "How likely are you to recommend us to a friend?", "Not at all likely", "Very likely"),
            { id: "why", type: "text", title: "What is the main reason for that?", optional: true },
          ],
          thanks: "Thank you! We read every answer.",
        },
      },
      {
        name: "satisfaction",
        label: "Satisfaction",
        words: "Star rating and a follow-up (CSAT)",
        payload: {
          kind: "survey",
          questions: [
            { ...rating("csat", "csat", "How satisfied are you with us?", "Not at all", "Very"), look: "stars", next: [{ min: 4, to: "end" }] },
            {
              id: "better",
              type: "some",
              title: "What should we do better?",
              choices: [
                { id: "speed", text: "Speed" },
                { id: "ease", text: "Ease of use" },
                { id: "support", text: "Support" },
              ],
              other: true,
              optional: true,
            },
          ],
          thanks: "Thank you!",
        },
      },
      {
        name: "effort",
        label: "Effort",
        words: "How easy a task was (CES)",
        payload: {
          kind: "survey",
          questions: [
            rating("ces", "ces", "It was easy to do what I came for.", "Strongly disagree", "Strongly agree"),
            { id: "hard", type: "text", title: "What made it hard?", optional: true },
          ],
          thanks: "Thank you!",
        },
      },
      {
        name: "poll",
        label: "Poll",
        words: "One question with a few choices",
        payload: {
          kind: "survey",
          questions: [
            {
              id: "next",
              type: "one",
              title: "What should we build next?",
              choices: [
                { id: "dark", text: "Dark mode" },
                { id: "export", text: "Export" },
                { id: "mobile", text: "Mobile app" },
              ],
              other: true,
            },
          ],
          thanks: "Thank you for your vote!",
        },
      },
    ],
  },
  {
    label: "Messages and tours",
    examples: [
      {
        name: "news",
        label: "Banner",
        words: "A bar across the page",
        payload: { kind: "banner", title: "Dark mode is here", push: true, buttons: [{ text: "Try it", href: "/settings" }] },
      },
      {
        name: "hint",
        label: "Toast",
        words: "A short message in a corner",
        payload: { kind: "toast", title: "Exports are now faster", text: "Large tables export in seconds." },
      },
      {
        name: "announcement",
        label: "Modal",
        words: "A dialog on top of the page",
        payload: {
          kind: "modal",
          title: "Our terms have changed",
          text: "The new terms take effect next month.",
          buttons: [{ text: "I agree" }, { text: "Later", does: "dismiss" }],
        },
      },
      {
        name: "tour",
        label: "Tour",
        words: "A step-by-step guide to your app",
        payload: {
          kind: "tour",
          stops: [
            { title: "Welcome", text: "Take a 30-second tour of the basics." },
            { title: "Find anything", text: "Press / to search from any page.", target: "#search" },
            { title: "That’s it", text: "Have fun!" },
          ],
        },
      },
    ],
  },
];

/** The draft that an example begins with. */
export const draftFrom = ({ payload }) => fresh(draftOf(payload));
