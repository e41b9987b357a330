import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import { useCaller } from "@/api/caller";
import type { Campaign } from "@/api/types";
import { Preview } from "@/features/content/Preview";
import { recordsStops } from "@/features/content/payload";
import { ExperimentCard } from "@/features/experiments/ExperimentCard";
import { isEditable } from "@/features/history/stored";
import { safeName } from "@/lib/files";
import { plural } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { AccountSwitch, Accounts } from "./Accounts";
import { Comparison } from "./Comparison";
import { buttonsOf, countClicks } from "./clicks";
import { Comments } from "./comments/Comments";
import { assignmentsOf, Downloads } from "./Downloads";
import { EmptyResults } from "./EmptyResults";
import { Funnel } from "./Funnel";
import { ACCOUNT, readFilters } from "./filters/filter";
import { exportRequest, useResponses, useSummary, withCountsOf } from "./queries";
import { answerTo } from "./questions/answers";
import { GridCard } from "./questions/GridCard";
import { questionsOf, stopTitlesOf } from "./questions/model";
import { QuestionCard } from "./questions/QuestionCard";
import { gridRows } from "./questions/score";
import { countRemoved } from "./rates";
import { hasResponses, type ResponseData, ResponseView } from "./ResponseView";
import { DeliveryStats, ResponseStats } from "./Stats";
import { Trend } from "./Trend";
import { TourResults } from "./tour/TourResults";
import { VariantClicks } from "./VariantClicks";

/** The Results tab: scores, trend, funnel, questions and preview. */
export function Results({ campaign }: { campaign: Campaign }): ReactNode {
  const isTour = campaign.kind === "tour";
  const canRecord = useCaller().canEdit && isTour && isEditable(campaign) && !recordsStops(campaign);
  return (
    <div className="stack results">
      <EmptyResults campaign={campaign} />
      <ExperimentCard campaign={campaign} />
      {canRecord && (
        <p className="muted screen-only">
          This tour does not record its stops. For results by date and attribute,{" "}
          <Link to={`${campaignPath(campaign.id)}/edit`}>edit it</Link> and select “Record each user's stops”.
        </p>
      )}
      {hasResponses(campaign) && (
        <ResponseView campaign={campaign}>
          {(data) => (isTour ? <TourResults {...data} /> : <ResponseResults {...data} />)}
        </ResponseView>
      )}
      {(isTour || !hasResponses(campaign)) && <DeliveryResults campaign={campaign} />}
    </div>
  );
}

function ResponseResults(data: ResponseData): ReactNode {
  const { campaign, filters, summary, questions, attributes, commentFields } = data;
  const { selection, unit, isActive: isFiltered } = filters;
  // Without a unit, this is the same request as `summary`.
  const weighted = useSummary(campaign, { ...selection, unit });
  const quoted = questions.filter(
    ({ type, key }) => type === "text" && !commentFields.some(({ name }) => name === `answer.${key}`),
  );
  const lines = useResponses(campaign, quoted.length > 0 ? selection : null).data?.lines ?? [];
  const buttons = buttonsOf(questions);
  const unfiltered = useSummary(campaign, {}).data;
  const total = unfiltered?.groups[0];
  const counted = withCountsOf(campaign, unfiltered);
  const clicks = buttons && total && countClicks(buttons, total);
  const removed = countRemoved(counted, clicks);
  const hasRemoved = removed > 0;
  const shown = isFiltered || hasRemoved ? null : counted.totals.shown;
  const shared = { campaign, selection: { ...selection, unit }, questions };
  const hasAccounts = Boolean(unfiltered?.attributes.includes(ACCOUNT));
  const hasShares = questions.some(({ type }) => ["rating", "one", "some"].includes(type));
  return (
    <>
      {(unit || (hasAccounts && hasShares)) && <AccountSwitch isOn={Boolean(unit)} />}
      {unit && <ErrorNotice error={weighted.error} />}
      <ResponseStats {...{ campaign, counted, questions, filters, total, clicks }} group={weighted.data?.groups[0]} />
      {hasRemoved && (
        <Notice>
          At least {plural(removed, "response was", "responses were")} removed by deletion, retention or the erasure of
          a user. The rates above still count removed responses, but scores and answers do not.
        </Notice>
      )}
      {buttons && Boolean(campaign.variants?.length) && (
        <VariantClicks {...{ campaign, buttons, isFiltered, hasRemoved }} />
      )}
      <div className="stack result-analysis">
        <div className="result-overview">
          <Trend {...shared} attributes={attributes} />
          <Funnel campaign={counted} {...{ questions, summary, isFiltered }} />
        </div>
        <Comparison {...shared} />
      </div>
      {hasAccounts && <Accounts {...data} />}
      <Comments {...data} />
      <div className="columns result-questions">
        {weighted.data &&
          questions.map((question) => {
            if (question.type === "item" || (question.type === "info" && question.isHeading)) return null;
            const [first, ...others] = gridRows(question, questions);
            const latest = quoted.includes(question)
              ? lines.flatMap((line) => answerTo(question, line, data) ?? [])
              : [];
            if (!first)
              return <QuestionCard key={question.key} {...{ question, latest, shown }} summary={weighted.data} />;
            return (
              first === question && <GridCard key={question.key} rows={[first, ...others]} summary={weighted.data} />
            );
          })}
        <div className="result-preview screen-only">
          <Preview payload={campaign.engagement?.payload} settings={campaign} />
        </div>
      </div>
    </>
  );
}

/** The totals of a tour, or of a campaign without answers. They cannot be filtered. */
function DeliveryResults({ campaign }: { campaign: Campaign }): ReactNode {
  const [params] = useSearchParams();
  const filters = readFilters(params, Date.now());
  const { id, engagement } = campaign;
  const payload = engagement?.payload;
  const followsResponses = hasResponses(campaign);
  const users = {
    label: "Export CSV",
    fileName: `users-${safeName(id)}.csv`,
    sheet: { questions: questionsOf(payload), stops: stopTitlesOf(payload) },
    request: exportRequest(id, null),
  };
  const spreadsheet = { label: "Download spreadsheet", fileName: `users-${safeName(id)}.xlsx`, request: users.request };
  return (
    <>
      <div className="heading">
        <div>
          {followsResponses && <h2>All-time totals</h2>}
          <p className="muted screen-only">
            The export lists each user's last step, for as long as outcomes are retained.
          </p>
        </div>
        <Downloads files={followsResponses ? [users] : [spreadsheet, users, ...assignmentsOf(campaign)]} />
      </div>
      {filters.isActive && !followsResponses && (
        <Notice>This campaign has no responses, so the filters in this link do not apply.</Notice>
      )}
      {questionsOf(payload).length > 0 && (
        <Notice>Button clicks are not counted, because this campaign is completed as soon as it is shown.</Notice>
      )}
      <DeliveryStats campaign={campaign} />
      <div className="columns">
        <Funnel campaign={campaign} isFiltered={filters.isActive} />
        <div className="result-preview screen-only">
          <Preview payload={payload} settings={campaign} />
        </div>
      </div>
    </>
  );
}
