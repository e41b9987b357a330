// The parts that the Results and Responses tabs share.

import "./results.css";
import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { recordsStops } from "@/features/content/payload";
import { safeName } from "@/lib/files";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { type CommentField, commentFieldsOf } from "./comments/fields";
import { type Topic, topicsQuery } from "./comments/topics";
import { assignmentsOf, Downloads, type ExportFile } from "./Downloads";
import { FilterBar, PrintedFilters } from "./filters/FilterBar";
import { type Filters, readFilters, TOPIC } from "./filters/filter";
import { subjectsOf, tourSubjects } from "./filters/subjects";
import { exportRequest, type Summary, useHistory, useSummary } from "./queries";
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
  commentFields: CommentField[];
  /** The topics that the filters select. */
  openedTopics: Topic[];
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

function isOpened(topic: Topic, { conditions }: Filters): boolean {
  return conditions.some(([name, operator, value]) => name === TOPIC && (operator === "set" || value === topic.name));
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
  const commentFields = commentFieldsOf(questions, payload);
  const hasComments = commentFields.length > 0;
  const stored = useQuery({ ...topicsQuery, enabled: hasComments }).data?.topics;
  const topics = stored?.map((topic) => topic.name);
  const openedTopics = stored?.filter((topic) => isOpened(topic, filters)) ?? [];
  const unknownTopic =
    topics && filters.conditions.find(([name, , value]) => name === TOPIC && value && !topics.includes(value))?.[2];
  const stops = stopTitlesOf(payload);
  const subjects =
    stops.length > 0 ? tourSubjects(attributes) : subjectsOf(questions, attributes, (hasComments && topics) || []);
  const name = selectionName(campaign.id, filters);
  const files: ExportFile[] = [
    {
      label: "Download spreadsheet",
      fileName: `${name}.xlsx`,
      request: exportRequest(campaign.id, { ...selection, include: "topics" }),
    },
    {
      label: "Download with names and email addresses",
      fileName: `${name}-with-names.xlsx`,
      request: exportRequest(campaign.id, { ...selection, include: "topics,name,email" }),
    },
    {
      label: "Export CSV",
      fileName: `responses-${name}.csv`,
      sheet: { questions, stops },
      request: exportRequest(campaign.id, selection),
    },
    {
      label: "Export with names and email addresses as CSV",
      fileName: `responses-${name}-with-names.csv`,
      sheet: { questions, stops },
      request: exportRequest(campaign.id, { ...selection, include: "name,email" }),
    },
    ...assignmentsOf(campaign),
  ];
  return (
    <>
      <div className="heading">
        <FilterBar campaign={campaign} filters={filters} subjects={subjects} />
        {!error && <PrintedFilters filters={filters} subjects={subjects} />}
        {!error && <Downloads files={files} />}
      </div>
      {error && <Notice tone="danger">{error}</Notice>}
      {unknownTopic && (
        <Notice tone="warning">The topic “{unknownTopic}” was renamed or removed. Remove its filter.</Notice>
      )}
      <ErrorNotice error={summary.error ?? historyError} />
      {!error &&
        !summary.isLoadingError &&
        children({ campaign, filters, summary, questions, history, attributes, commentFields, openedTopics })}
    </>
  );
}
