import type { ReactNode } from "react";
import { isAddress, type Keywords, splitAtKeywords } from "./keywords";

/** Marks the search text in a comment or, without one, the keywords of the topics. */
export function Highlighted(props: { text: string; topics: Keywords[]; search?: string }): ReactNode {
  const { text, topics, search } = props;
  if (!search && (topics.length === 0 || isAddress(text))) return text;
  const parts = splitAtKeywords(text, search ? [{ keywords: [search] }] : topics);
  // biome-ignore lint/suspicious/noArrayIndexKey: matches repeat, and have no state
  return parts.map((part, index) => (index % 2 === 1 ? <mark key={index}>{part}</mark> : part));
}
