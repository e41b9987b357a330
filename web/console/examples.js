// What a new campaign can begin with: good examples, to be changed. Each is a payload as any publisher would write it.

import { draftOf, fresh } from "./draft.js";

const rating = (id, score, title, low, high) => ({ id, type: "rating", score, title, low, high });

/** `{name, label, words, payload}` in groups. `name`: what the campaign is called at first. */
export const EXAMPLES = [
  {
    label: "Ask",
    examples: [
      {
        name: "nps",
        label: "Recommendation",
        words: "0 to 10, and why (NPS)",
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
        words: "stars, and what to do better (CSAT)",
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
        words: "was it easy? (CES)",
        payload: {
          kind: "survey",
          questions: [
            rating("ces", "ces", "It was easy to do what I came for.", "I disagree", "I agree"),
            { id: "hard", type: "text", title: "What made it hard?", optional: true },
          ],
          thanks: "Thank you!",
        },
      },
      {
        name: "poll",
        label: "Poll",
        words: "one question, a few choices",
        payload: {
          kind: "survey",
          questions: [
            {
              id: "next",
              type: "one",
              title: "What should we build next?",
              choices: [
                { id: "dark", text: "Dark mode" },
                { id: "export", text: "An export" },
                { id: "mobile", text: "A mobile app" },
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
    label: "Tell",
    examples: [
      {
        name: "news",
        label: "Banner",
        words: "a line across the page",
        payload: { kind: "banner", title: "Dark mode is here", buttons: [{ text: "Try it", href: "/settings" }] },
      },
      {
        name: "hint",
        label: "Toast",
        words: "a note in a corner",
        payload: { kind: "toast", title: "Your export is faster now", text: "Large tables take seconds." },
      },
      {
        name: "announcement",
        label: "Modal",
        words: "in the center, before all else",
        payload: {
          kind: "modal",
          title: "Our terms have changed",
          text: "They apply from next month on.",
          buttons: [{ text: "I agree" }, { text: "Later", does: "dismiss" }],
        },
      },
      {
        name: "tour",
        label: "Tour",
        words: "a few stops, each at its place",
        payload: {
          kind: "tour",
          stops: [
            { title: "Welcome", text: "Three things to know, in half a minute." },
            { title: "Find anything", text: "Press / to search from everywhere.", target: "#search" },
            { title: "That’s it", text: "Have fun!" },
          ],
        },
      },
    ],
  },
];

/** The draft that an example begins with. */
export const draftFrom = ({ payload }) => fresh(draftOf(payload));
