import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { fetchResponses } from "@/api/campaigns";
import { Button } from "@/ui/Button";
import { narrow, type Selection, TOPIC } from "../filters/filter";
import type { ResponseData } from "../ResponseView";
import { type CommentField, commentOf } from "./fields";
import { frequentWords } from "./words";

const SAMPLE_SIZE = 500;
const MAX_AGE_MS = 60_000;

interface FrequentWordsProps {
  data: ResponseData;
  fields: CommentField[];
  /** Selects the responses with a comment, of which there are `total`. */
  commented: Selection;
  total: number;
  hasTopics: boolean;
  onPick: (word: string) => void;
}

/** Suggests words from the newest comments that have no topic. */
export function FrequentWords({ data, fields, commented, total, hasTopics, onPick }: FrequentWordsProps): ReactNode {
  const { campaign, history } = data;
  const selection = hasTopics ? narrow(commented, [TOPIC, "unset", ""]) : commented;
  const query = { ...selection, limit: Math.min(total, SAMPLE_SIZE) };
  const { data: words = [] } = useQuery({
    queryKey: ["results", campaign.id, campaign.created_at, ["words", query, history.length]],
    queryFn: async ({ signal }) => {
      const { lines } = await fetchResponses(campaign.id, query, signal);
      return frequentWords(lines.map((line) => fields.map((field) => commentOf(line, field, data)).join("\n")));
    },
    staleTime: MAX_AGE_MS,
    placeholderData: keepPreviousData,
  });
  if (words.length === 0) return null;
  return (
    <fieldset className="row comment-words screen-only">
      <legend className="muted small">Frequent words{hasTopics && " in comments without a topic"}</legend>
      {words.map((word) => (
        <Button key={word} className="user-text" onClick={() => onPick(word)}>
          {word}
        </Button>
      ))}
    </fieldset>
  );
}
