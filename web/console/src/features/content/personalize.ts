// Finds placeholders such as `{{first_name|there}}`, and fills them for the preview. The node fills them for users.

import { isObject } from "@/lib/json";
import type { Payload } from "./payload";

const PLACEHOLDER = /\{\{([^{}|]+)(?:\|([^{}]*))?\}\}/g;

/** Returns the attributes that the strings in a JSON value name. */
export function placeholdersIn(value: unknown): string[] {
  if (typeof value === "string") return [...value.matchAll(PLACEHOLDER)].map(([, name = ""]) => name.trim());
  return Array.isArray(value) || isObject(value) ? [...new Set(Object.values(value).flatMap(placeholdersIn))] : [];
}

/** Fills the placeholders that have a sample or a fallback. An empty sample selects the fallback. */
export function personalize(view: Payload, samples: Map<string, string>): Payload {
  function encode(sample: string, path: string[]): string {
    if (["href", "url", "logo"].some((name) => path.includes(name))) return encodeURIComponent(sample);
    const isLabel = ["buttons", "choices", "items"].some((name) => path.includes(name));
    const isMarkdown = view.format === "markdown" && !isLabel && (path.includes("text") || path.includes("thanks"));
    return isMarkdown ? sample.replace(/[!-/:-@[-`{-~]/g, "\\$&") : sample;
  }
  function fill(value: unknown, path: string[]): unknown {
    if (Array.isArray(value)) return value.map((item) => fill(item, path));
    if (isObject(value))
      return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, fill(item, [...path, name])]));
    if (typeof value !== "string") return value;
    return value.replace(PLACEHOLDER, (literal, name: string, fallback: string | undefined) => {
      const sample = samples.get(name.trim());
      if (sample === undefined && fallback === undefined) return literal;
      return encode(sample?.trim() ? sample : (fallback ?? "").trim(), path);
    });
  }
  return fill(view, []) as Payload;
}
