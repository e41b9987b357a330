import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber, formatPercent, NONE, plural } from "@/lib/format";
import { Stat } from "@/ui/Page";
import { responseRate } from "./headline";
import type { Rating, ResultQuestion } from "./questions/model";
import { mainRating, scoreFormat } from "./questions/score";
import { countsOf, type Group } from "./questions/view";

interface ResponseStatsProps {
  campaign: Campaign;
  questions: ResultQuestion[];
  group: Group | undefined;
  isFiltered: boolean;
}

export function ResponseStats({ campaign, questions, group, isFiltered }: ResponseStatsProps): ReactNode {
  const { shown, completed } = campaign.totals;
  const rating = mainRating(questions);
  const basis = `Of ${formatNumber(shown)} shown${isFiltered ? " · not filtered" : ""}`;
  return (
    <div className="stats">
      {rating && <ScoreStat rating={rating} group={group} />}
      <Stat label="Responses" value={formatNumber(group?.responses)}>
        {isFiltered ? `Of ${formatNumber(campaign.responses)} in total` : "All time"}
      </Stat>
      <Stat label="Response rate" value={formatPercent(responseRate(campaign))}>
        {basis}
      </Stat>
      <Stat label="Completion rate" value={formatPercent(completed / shown)}>
        {basis}
      </Stat>
    </div>
  );
}

function ScoreStat({ rating, group }: { rating: Rating; group: Group | undefined }): ReactNode {
  const { label, hint, format } = scoreFormat(rating);
  const { score, count } = countsOf(group, rating);
  return (
    <Stat label={label} value={score == null ? NONE : format(score)}>
      {group && `${plural(count, "answer")}${rating.score === "nps" ? "" : ` · ${hint}`}`}
    </Stat>
  );
}

export function DeliveryStats({ totals }: Pick<Campaign, "totals">): ReactNode {
  const { offered, shown, completed, dismissed } = totals;
  return (
    <div className="stats">
      {Object.entries({ Shown: shown, Completed: completed, Dismissed: dismissed }).map(([label, count]) => (
        <Stat key={label} label={label} value={formatNumber(count)}>
          {offered > 0 && `${formatPercent(count / offered)} of ${formatNumber(offered)} reached`}
        </Stat>
      ))}
    </div>
  );
}
