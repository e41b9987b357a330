// An ID such as `dark_mode_k3j9x` is readable in exports, and its random suffix keeps it from being reused.

import { hashText } from "@/lib/hash";
import { CHECKLIST, originalLanguage, type Payload, type Texts, textOf } from "./payload";

const SUFFIX = /^_[a-z0-9]{5}$/;
const SLUG_MAX = 26;

/** Returns the suffix that stands for a new item's ID in the form. */
export function newId(): string {
  return `_${Array.from(crypto.getRandomValues(new Uint8Array(5)), (byte) => (byte % 36).toString(36)).join("")}`;
}

function identifiedItems(payload: Payload | null): { id?: string; text: Texts }[] {
  if (!payload || payload.kind === "tour") return [];
  if (payload.kind === CHECKLIST) return payload.items;
  if (payload.kind !== "survey") return payload.buttons ?? [];
  return payload.questions.flatMap((question) => [
    { id: question.id, text: question.title },
    ...(question.type === "one" || question.type === "some" ? question.choices : []),
  ]);
}

function toSlug(text: string): string {
  const plain = text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  const slug = plain.match(/[a-z0-9]+/g)?.join("_") ?? "item";
  return slug.replace(/^\d/, "n$&").slice(0, SLUG_MAX).replace(/_$/, "");
}

/** Returns the ID of the choice that replaces `id`. It is the same for every attempt to save. */
export function deriveChoiceId(id: string, text: string): string {
  return `${toSlug(text)}_${hashText(`${id} ${text}`).padStart(5, "0").slice(-5)}`;
}

/** Completes the IDs of new items from their texts. An ID that is already in the `saved` payload stays the same. */
export function completeIds(payload: Payload, saved: Payload | null): Payload {
  const savedIds = identifiedItems(saved).map(({ id }) => id);
  const ids = new Map<unknown, string>();
  for (const { id = "", text } of identifiedItems(payload)) {
    if (!SUFFIX.test(id)) continue;
    ids.set(
      id,
      savedIds.find((savedId) => savedId?.endsWith(id)) ?? toSlug(textOf(text, originalLanguage(payload))) + id,
    );
  }
  // Branches refer to the IDs too.
  return ids.size === 0 ? payload : JSON.parse(JSON.stringify(payload, (_, value) => ids.get(value) ?? value));
}
