// The parts that the Results and Responses tabs share.

import "./results.css";
import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { recordsStops } from "@/features/content/payload";
import { safeName } from "@/lib/files";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { commentFieldsOf } from "./comments/fields";
import { topicsQuery } from "./comments/topics";
import { assignmentsOf, type CsvFile, Downloads } from "./Downloads";
import { FilterBar } from "./filters/FilterBar";
import { type Filters, readFilters, TOPIC } from "./filters/filter";
import { subjectsOf, tourSubjects } from "./filters/subjects";
import { requestCsv, type Summary, useHistory, useSummary } from "./queries";
import { type History, withExtras } from "./questions/history";
import { questionsOf, type ResultQuestion, stopTitlesOf, VARIANT } from "./questions/model";

export interface ResponseData {
  campaign: Campaign;
  filters: Filters;
  summary: UseQueryResult<Summary>;
  /** Includes the variants' questions, and the removed questions that have answers. */
  questions: ResultQuestion[];
  history: History;
  attributes: string[];
}

export function hasResponses(campaign: Campaign): boolean {
  const { engagement, responses } = campaign;
  return (
    Boolean(responses) ||
    recordsStops(campaign) ||
    (questionsOf(engagement?.payload).length > 0 && engagement?.settle_on !== "shown")
  );
}

function selectionName(id: string, { days: { from, to }, conditions }: Filters): string {
  const parts = [safeName(id), from && `from-${from}`, to && `to-${to}`, conditions.length > 0 && "filtered"];
  return parts.filter(Boolean).join("-");
}

/** Shows the filters and the downloads. Renders `children` only if the filters are valid. */
export function ResponseView(props: { campaign: Campaign; children: (data: ResponseData) => ReactNode }): ReactNode {
  const { campaign, children } = props;
  const [params] = useSearchParams();
  const filters = readFilters(params, Date.now());
  const { selection, error } = filters;
  const summary = useSummary(campaign, error ? null : selection);
  const { history, error: historyError } = useHistory(campaign);
  const payload = campaign.engagement?.payload;
  const questions = withExtras(questionsOf(payload), summary.data?.groups[0]?.questions ?? {}, history);
  const variant = campaign.variants?.length ? [VARIANT] : [];
  const attributes = [...new Set([...variant, ...campaign.record, ...(summary.data?.attributes ?? [])])].sort();
  const hasComments = commentFieldsOf(questions, payload).length > 0;
  const topics = useQuery({ ...topicsQuery, enabled: hasComments }).data?.topics.map((topic) => topic.name);
  const unknownTopic =
    topics && filters.conditions.find(([name, , value]) => name === TOPIC && value && !topics.includes(value))?.[2];
  const stops = stopTitlesOf(payload);
  const subjects =
    stops.length > 0 ? tourSubjects(attributes) : subjectsOf(questions, attributes, (hasComments && topics) || []);
  const name = selectionName(campaign.id, filters);
  const files: CsvFile[] = [
    {
      label: "Download spreadsheet",
      fileName: `${name}.csv`,
      sheet: { questions, stops, isInWords: true },
      request: (signal) => requestCsv(campaign.id, { ...selection, columns: "words" }, signal),
    },
    {
      label: "Export CSV",
      fileName: `responses-${name}.csv`,
      sheet: { questions, stops },
      request: (signal) => requestCsv(campaign.id, selection, signal),
    },
    ...assignmentsOf(campaign),
  ];
  return (
    <>
      <div className="heading">
        <FilterBar campaign={campaign} filters={filters} subjects={subjects} />
        {!error && <Downloads files={files} />}
      </div>
      {error && <Notice tone="danger">{error}</Notice>}
      {unknownTopic && (
        <Notice tone="warning">The topic “{unknownTopic}” was renamed or removed. Remove its filter.</Notice>
      )}
      <ErrorNotice error={summary.error ?? historyError} />
      {!error && !summary.isLoadingError && children({ campaign, filters, summary, questions, history, attributes })}
    </>
  );
}
