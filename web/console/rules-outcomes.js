// What can be the matter with those who are told what became of deliveries: webhooks that can't send, and readers that are about to lose something.

import * as words from "./format.js";
import { act, watch } from "./trouble.js";

/** All of them. */
export const OUTCOMES_RULES = [webhooks, readers];

function webhooks({ hooks }) {
  return (hooks?.webhooks ?? [])
    .filter((hook) => hook.state === "failing")
    .flatMap((hook) =>
      watch(
        `webhook ${hook.name}`,
        `The webhook ${hook.name} can't send`,
        `Since ${words.time(hook.failing_since)}: ${hook.error}. Nothing is lost: it goes on by itself once that is over.`,
        "See to what the error names, mostly its receiver. The view of the webhooks has a test for it.",
      ),
    );
}

function readers({ hooks }) {
  return (hooks?.readers ?? [])
    .filter((reader) => reader.at_risk)
    .flatMap((reader) =>
      act(
        `reader ${reader.name}`,
        `${reader.name} is about to lose outcomes`,
        `What it has not read takes more than 80 % of outcomes.max_bytes. Beyond that the oldest go.`,
        "Have it read on, raise outcomes.max_bytes, or end it.",
      ),
    );
}
