// The labels and requests that the webhook form and the notification form share.

import { api, bodyOf } from "@/api/client";
import type { Schemas } from "@/api/types";
import { COMBINE_TESTS, parseWrittenJson } from "@/lib/json";
import type { Webhook } from "./queries";

export const CHAT_SERVICES = { slack: "Slack", teams: "Microsoft Teams" };
export type ChatFormat = keyof typeof CHAT_SERVICES;

/** An empty `format` means signed JSON. */
export function urlHint(format: ChatFormat | "", stored?: Webhook): string | undefined {
  if (stored?.url.endsWith("/…") && (stored.format ?? "") === format) {
    return "The saved URL is hidden. Leave it unchanged, or paste a new one.";
  }
  if (!format) return undefined;
  return format === "slack"
    ? "In your Slack app's settings, open Incoming Webhooks, add one for the channel and copy its URL."
    : "In the channel's menu, open Workflows, add one that posts webhook alerts and copy its URL.";
}

export function parseMatch(text: string): Schemas["Webhook"]["match"] {
  try {
    return text.trim() ? (parseWrittenJson(text, COMBINE_TESTS) as Schemas["Webhook"]["match"]) : undefined;
  } catch (error) {
    throw error instanceof SyntaxError ? new Error("The answer condition is not valid JSON.") : error;
  }
}

export function putWebhook(name: string, body: Schemas["Webhook"]): Promise<Webhook> {
  return bodyOf(api.PUT("/v1/webhooks/{name}", { params: { path: { name } }, body }));
}

/** The API has no conditional PUT, so this checks the name first, and reports a race that it lost. */
export async function createWebhook(name: string, body: Schemas["Webhook"]): Promise<Webhook> {
  // These names cannot be a segment of a URL.
  if (["", ".", ".."].includes(name)) throw new Error("Enter a name with letters or digits.");
  const { webhooks } = await bodyOf(api.GET("/v1/webhooks"));
  if (webhooks.some((other) => other.name === name)) throw new Error(`A webhook named ${name} already exists.`);
  const created = await putWebhook(name, body);
  if (!created.format && !created.secret)
    throw new Error(`Someone else just created ${name}, and your settings have replaced theirs.`);
  return created;
}
