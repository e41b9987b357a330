import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { useExperiment, type VariantResult } from "@/features/experiments/queries";
import { formatNumber, formatPercent } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Badge } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { type Column, numberColumn } from "@/ui/Table";
import { countClicks, describeDeclines } from "./clicks";
import { useSummary } from "./queries";
import { type Choices, VARIANT } from "./questions/model";
import { countOf, countsOf, type Group } from "./questions/view";

type Row = VariantResult & { group: Group | undefined };

function columnsOf(buttons: Choices, rateLabel: string, hasRemoved: boolean): Column<Row>[] {
  const rateColumn = (header: string, count: (row: Row) => number): Column<Row> => ({
    header,
    isNumeric: true,
    cell: (row) =>
      hasRemoved ? (
        formatNumber(count(row))
      ) : (
        <>
          <strong>{formatPercent(count(row) / row.shown)}</strong>{" "}
          <span className="muted small">
            {formatNumber(count(row))} of {formatNumber(row.shown)}
          </span>
        </>
      ),
  });
  const perButton = buttons.choices.map(({ key, text }) =>
    rateColumn(`“${text}”`, ({ group }) => countOf(countsOf(group, buttons), [key])),
  );
  return [
    { header: "Variant", cell: ({ id }) => id },
    numberColumn("Shown", ({ shown }) => shown),
    rateColumn(hasRemoved ? "Clicks" : rateLabel, ({ group }) => countClicks(buttons, group).clicks),
    ...(perButton.length > 1 ? perButton : []),
  ];
}

/** Compares the click rates of a message's variants. No filter applies, because none can select who was shown it. */
export function VariantClicks(props: {
  campaign: Campaign;
  buttons: Choices;
  isFiltered: boolean;
  hasRemoved: boolean;
}): ReactNode {
  const { campaign, buttons, isFiltered, hasRemoved } = props;
  const experiment = useExperiment(campaign);
  // A winner freezes the numbers of users, so later clicks must not count.
  const to = experiment.data?.decided_at ?? undefined;
  const split = useSummary(campaign, experiment.data ? { by: VARIANT, to } : null);
  const control = campaign.variants?.find((variant) => variant.control);
  const rows = (experiment.data?.variants ?? [])
    .filter(({ id }) => id !== control?.id)
    .map((variant) => ({ ...variant, group: split.data?.groups.find(({ value }) => value === variant.id) }));
  const repeats = (campaign.engagement?.window ?? "forever") !== "forever";
  const notes = [
    hasRemoved
      ? "There are no rates, because the variants of the removed responses are unknown."
      : `Clicks divided by the users who were shown the variant${to ? ", until the winner was shipped" : ""}.`,
    describeDeclines(buttons)?.concat(", which dismisses it."),
    (repeats || campaign.revision > 1) && "A user who gets it again counts once, but each click counts.",
  ];
  return (
    <Card
      title="Clicks by variant"
      description={notes.filter(Boolean).join(" ")}
      actions={isFiltered && <Badge>Not filtered</Badge>}
    >
      <Loaded query={experiment}>
        {() => (
          <Loaded query={split}>
            {() => (
              <CardTable
                label="Clicks by variant"
                columns={columnsOf(buttons, repeats ? "Clicks per user" : "Click rate", hasRemoved)}
                rows={rows}
                rowKey={({ id }) => id}
              />
            )}
          </Loaded>
        )}
      </Loaded>
    </Card>
  );
}
