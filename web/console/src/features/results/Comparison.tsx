import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { formatNumber, plural, shorten } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Badge } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import type { Column } from "@/ui/Table";
import { buttonsOf } from "./clicks";
import type { Filter, WeightedSelection } from "./filters/filter";
import { ResponsesLink } from "./filters/ResponsesLink";
import {
  basisOf,
  findMetric,
  formatMetric,
  type Metric,
  metricsOf,
  RESPONSES,
  splitLabel,
  splitQuestion,
  valueLabel,
} from "./metrics";
import { useSummary } from "./queries";
import { LANGUAGE, type ResultQuestion, VARIANT } from "./questions/model";
import { countsOf, type Group } from "./questions/view";

/** The largest `top` that the node accepts. */
const GROUPS_MAX = 500;
/** A client can send a very long value. The group's responses show all of it. */
const VALUE_LENGTH_MAX = 200;

function GroupLink({
  by,
  value,
  questions,
}: {
  by: string;
  value: Group["value"];
  questions: ResultQuestion[];
}): ReactNode {
  const name = by === LANGUAGE ? `answer.${LANGUAGE}` : by;
  const filter: Filter = value == null ? [name, "unset", ""] : [name, "is", value];
  return (
    <ResponsesLink filter={filter}>
      <bdi className="result-value">{shorten(valueLabel(value, by, questions), VALUE_LENGTH_MAX)}</bdi>
    </ResponsesLink>
  );
}

/** Returns the metrics of the question or grid that `metric` belongs to. */
function relatedMetrics(metric: Metric): Metric[] {
  const { question, rows } = metric;
  if (rows) return [metric, ...rows.map((row) => ({ ...findMetric(`${row.key}.score`, rows), label: row.title }))];
  if (!question) return [];
  if (question.type === "item") return metricsOf(question);
  const read = (group: Group | undefined): number => countsOf(group, question).count;
  return [...metricsOf(question), { id: "answers", label: "Answers", read, format: formatNumber }];
}

const ACCOUNTS: Metric = { id: "units", label: "Accounts", read: (group) => group?.units ?? 0, format: formatNumber };

function columnsOf(by: string, metrics: Metric[], questions: ResultQuestion[]): Column<Group>[] {
  return [
    {
      header: splitLabel(by, questions),
      cell: ({ value }) => <GroupLink {...{ by, value, questions }} />,
      sortBy: ({ value }) => value && valueLabel(value, by, questions),
    },
    ...metrics.map((metric) => ({
      header: metric.label,
      cell: (group: Group) => formatMetric(metric, group),
      sortBy: metric.read,
      isNumeric: true,
    })),
  ];
}

/** Compares the groups of the trend's split, or else the variants, over the whole date range. */
export function Comparison(props: {
  campaign: Campaign;
  selection: WeightedSelection;
  questions: ResultQuestion[];
  /** Defaults to the metrics of the questions. */
  metrics?: Metric[];
}): ReactNode {
  const [params] = useSearchParams();
  const buttons = buttonsOf(props.questions);
  // The variants of a message have their own card.
  const by = params.get("split") || (props.campaign.variants?.length && !buttons ? VARIANT : null);
  const split = useSummary(props.campaign, by ? { ...props.selection, by, top: GROUPS_MAX } : null);
  if (!by) return null;
  const metric = findMetric(params.get("metric"), props.questions, props.metrics);
  const metrics = props.metrics?.filter(({ subject }) => !subject || subject === metric.subject) ?? [
    ...(buttons ? metricsOf(buttons) : relatedMetrics(metric)),
    ...(props.selection.unit ? [ACCOUNTS] : []),
    RESPONSES,
  ];
  const share = metrics.find((one) => one.basis);
  const basis = share && basisOf(share, split.data?.groups ?? []);
  const description = buttons
    ? "Numbers of clicks. There are no rates, because only users who click are recorded with their attributes."
    : metric.subject && `${metric.subject}${basis ? ` · Percentages are shares of the group's ${basis}` : ""}`;
  return (
    <Card
      title="Comparison"
      description={description}
      actions={split.data && <Badge>{plural(split.data.groups.length, "group")}</Badge>}
    >
      <Loaded query={split}>
        {({ groups, omitted }) => (
          <>
            <div className="result-groups">
              <CardTable
                label={`Results by ${splitLabel(by, props.questions)}`}
                columns={columnsOf(by, metrics, props.questions)}
                rows={groups.toSorted((a, b) => b.responses - a.responses)}
                rowKey={({ value }) => JSON.stringify(value)}
                empty="No responses to show."
              />
            </div>
            {omitted ? (
              <p className="muted small">
                These are the {GROUPS_MAX} largest groups. The others have {plural(omitted, "response")}. Add a filter
                to see them.
              </p>
            ) : null}
          </>
        )}
      </Loaded>
      {splitQuestion(by, props.questions)?.type === "some" && (
        <p className="muted small">A response counts once for each of its choices.</p>
      )}
    </Card>
  );
}
