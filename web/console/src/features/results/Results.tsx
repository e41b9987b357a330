import "./results.css";
import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { Preview } from "@/features/content/Preview";
import { ExperimentCard } from "@/features/experiments/ExperimentCard";
import { safeName } from "@/lib/files";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Comparison } from "./Comparison";
import { ExportButton } from "./ExportButton";
import { Funnel } from "./Funnel";
import { FilterBar } from "./filters/FilterBar";
import { type Filters, readFilters } from "./filters/filter";
import { subjectsOf } from "./filters/subjects";
import { requestCsv, useHistory, useResponses, useSummary } from "./queries";
import { withRemoved } from "./questions/history";
import { questionsOf, VARIANT } from "./questions/model";
import { QuestionCard } from "./questions/QuestionCard";
import { Responses } from "./Responses";
import { DeliveryStats, ResponseStats } from "./Stats";
import { Trend } from "./Trend";

/** The Results tab: filters, scores, trend, funnel, preview, questions, responses and export. */
export function Results({ campaign }: { campaign: Campaign }): ReactNode {
  const [params] = useSearchParams();
  const { payload, settle_on } = campaign.engagement ?? {};
  const collectsAnswers = questionsOf(payload).length > 0 && settle_on !== "shown";
  const Content = collectsAnswers || campaign.responses ? ResponseResults : DeliveryResults;
  return (
    <div className="stack results">
      <ExperimentCard campaign={campaign} />
      <Content key={campaign.id} campaign={campaign} filters={readFilters(params, Date.now())} />
    </div>
  );
}

function responsesFileName(id: string, { days: { from, to }, conditions }: Filters): string {
  const parts = [safeName(id), from && `from-${from}`, to && `to-${to}`, conditions.length > 0 && "filtered"];
  return `responses-${parts.filter(Boolean).join("-")}.csv`;
}

function ResponseResults({ campaign, filters }: { campaign: Campaign; filters: Filters }): ReactNode {
  const { selection, error, isActive: isFiltered } = filters;
  const payload = campaign.engagement?.payload;
  const summary = useSummary(campaign, error ? null : selection);
  const latest = useResponses(campaign, error ? null : selection).data?.lines ?? [];
  const { history, error: historyError } = useHistory(campaign);
  const group = summary.data?.groups[0];
  const questions = withRemoved(questionsOf(payload), group?.questions ?? {}, history);
  const variant = campaign.variants?.length ? [VARIANT] : [];
  const attributes = [...new Set([...variant, ...campaign.record, ...(summary.data?.attributes ?? [])])].sort();
  const shared = { campaign, selection, questions };
  const canShow = !error && !summary.isLoadingError;
  return (
    <>
      <div className="heading">
        <FilterBar campaign={campaign} filters={filters} subjects={subjectsOf(questions, attributes)} />
        {!error && (
          <ExportButton
            fileName={responsesFileName(campaign.id, filters)}
            payload={payload}
            questions={questions}
            request={(signal) => requestCsv(campaign.id, selection, signal)}
          />
        )}
      </div>
      {error && <Notice tone="danger">{error}</Notice>}
      <ErrorNotice error={summary.error ?? historyError} />
      {canShow && (
        <>
          <ResponseStats {...{ campaign, questions, group, isFiltered }} />
          <div className="result-overview">
            <Trend {...shared} attributes={attributes} />
            <Funnel {...{ campaign, questions, summary, isFiltered }} />
          </div>
          <Comparison {...shared} />
          <div className="columns result-questions">
            <Preview payload={payload} settings={campaign} />
            {summary.data &&
              questions.map((question) => (
                <QuestionCard key={question.key} {...{ question, latest }} summary={summary.data} />
              ))}
          </div>
          <Responses key={JSON.stringify(selection)} {...shared} history={history} total={group?.responses} />
        </>
      )}
    </>
  );
}

/** The results of a campaign without answers, such as a tour. It only has totals, which cannot be filtered. */
function DeliveryResults({ campaign, filters }: { campaign: Campaign; filters: Filters }): ReactNode {
  const { id, totals, engagement } = campaign;
  const payload = engagement?.payload;
  return (
    <>
      <div className="heading">
        <p className="muted">The export lists each user's last step, for as long as outcomes are retained.</p>
        <ExportButton
          fileName={`users-${safeName(id)}.csv`}
          payload={payload}
          request={(signal) => requestCsv(id, null, signal)}
        />
      </div>
      {filters.isActive && <Notice>This campaign has no responses, so the filters in this link do not apply.</Notice>}
      {questionsOf(payload).length > 0 && (
        <Notice>Button clicks are not counted, because this campaign is completed as soon as it is shown.</Notice>
      )}
      <DeliveryStats totals={totals} />
      <div className="columns">
        <Funnel campaign={campaign} isFiltered={filters.isActive} />
        <Preview payload={payload} settings={campaign} />
      </div>
    </>
  );
}
