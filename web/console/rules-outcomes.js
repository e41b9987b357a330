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
        `Webhook ${hook.name} is failing`,
        `Since ${words.time(hook.failing_since)}: ${hook.error}. Pending outcomes are retried automatically.`,
        "Fix the cause of the error, which is usually the receiver. You can send a test from the Webhooks page.",
      ),
    );
}

function readers({ hooks }) {
  return (hooks?.readers ?? [])
    .filter((reader) => reader.at_risk)
    .flatMap((reader) =>
      act(
        `reader ${reader.name}`,
        `Reader ${reader.name} is about to lose outcomes`,
        `Its unread outcomes use more than 80 % of outcomes.max_bytes. At the limit, the oldest are deleted.`,
        "Resume the reader, raise outcomes.max_bytes, or delete the reader.",
      ),
    );
}
