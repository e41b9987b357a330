import type { ReactNode } from "react";
import type { Definition } from "@/api/types";
import { describeContent, describePlacement } from "@/features/content/describe";
import { asBuiltIn, pageEventsOf } from "@/features/content/payload";
import { shippedPayload, type Winner } from "@/features/experiments/variants";
import { joinLabels } from "@/features/history/labels";
import { describeCampaign } from "@/features/targeting/describe";
import { useFollowed } from "@/features/targeting/rules/useFollowed";
import { formatList } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Card, Facts } from "@/ui/Page";

/** Describes how each variant differs from the `shown` content. */
function describeVariantContent({ variants, engagement }: Definition, shown: unknown): Record<string, string> {
  const describe = (payload: unknown): Record<string, string> => ({
    ...describePlacement(payload),
    ...describeContent(payload),
  });
  const main = describe(shown);
  return Object.fromEntries(
    (variants ?? []).flatMap(({ id, payload }) => {
      const own = describe(payload ?? engagement.payload);
      const labels = Object.keys({ ...own, ...main }).filter((label) => own[label] !== main[label]);
      return labels.map((label) => [joinLabels(`Variant ${id}`, label), own[label] ?? "None"]);
    }),
  );
}

interface ReviewSummaryProps {
  id: string;
  definition: Definition;
  winner: Winner;
}

/** Shows every field of the definition that a launch or publish saves. */
export function ReviewSummary({ id, definition, winner }: ReviewSummaryProps): ReactNode {
  const followed = useFollowed(definition.audience);
  const shown = shippedPayload(definition, winner);
  const view = asBuiltIn(shown);
  const events = pageEventsOf(view).flatMap((event) => (event ? `“${event}”` : []));
  return (
    <div className="editor-summary stack">
      {events.length > 0 && (
        <Notice>
          Your page must track {formatList([...new Set(events)])}. An event from your backend{" "}
          {view?.kind === "tour"
            ? "does not advance a stop."
            : "ticks nothing. A backend can set an attribute instead, for “Tick on attribute”."}
        </Notice>
      )}
      <Card title="Summary">
        <Facts items={{ Name: definition.name, ID: id, ...describeCampaign(definition, followed, winner) }} />
      </Card>
      <Card
        title="What users see"
        description={winner ? `Variant ${winner} was shipped, so new users get its content.` : undefined}
      >
        <Facts items={{ ...describeContent(shown), ...describeVariantContent(definition, shown) }} />
      </Card>
    </div>
  );
}
