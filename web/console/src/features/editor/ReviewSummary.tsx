import type { ReactNode } from "react";
import type { Definition } from "@/api/types";
import { describeContent, describePlacement } from "@/features/content/describe";
import { joinLabels } from "@/features/history/labels";
import { describeCampaign } from "@/features/targeting/describe";
import { useFollowed } from "@/features/targeting/rules/useFollowed";
import { Card, Facts } from "@/ui/Page";

/** Describes what each variant changes in the main content. */
function describeVariantContent({ variants, engagement }: Definition): Record<string, string> {
  const describe = (payload: unknown): Record<string, string> => ({
    ...describePlacement(payload),
    ...describeContent(payload),
  });
  const main = describe(engagement.payload);
  return Object.fromEntries(
    (variants ?? []).flatMap(({ id, payload }) => {
      const own = describe(payload ?? engagement.payload);
      const labels = Object.keys({ ...own, ...main }).filter((label) => own[label] !== main[label]);
      return labels.map((label) => [joinLabels(`Variant ${id}`, label), own[label] ?? "None"]);
    }),
  );
}

/** Shows every field of the definition that a launch or publish saves. */
export function ReviewSummary({ id, definition }: { id: string; definition: Definition }): ReactNode {
  const followed = useFollowed(definition.audience);
  return (
    <div className="editor-summary stack">
      <Card title="Summary">
        <Facts items={{ Name: definition.name, ID: id, ...describeCampaign(definition, followed) }} />
      </Card>
      <Card title="What users see">
        <Facts items={{ ...describeContent(definition.engagement.payload), ...describeVariantContent(definition) }} />
      </Card>
    </div>
  );
}
