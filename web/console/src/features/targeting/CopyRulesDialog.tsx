import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { allCampaignsQuery, fetchDefinition } from "@/api/campaigns";
import type { Definition } from "@/api/types";
import { Dialog } from "@/ui/Dialog";
import { Select } from "@/ui/Field";
import { Loaded } from "@/ui/Page";
import { describeAudience } from "./describe";

interface CopyRulesProps {
  currentId: string | undefined;
  onCopy: (audience: Definition["audience"]) => void;
  onClose: () => void;
}

export function CopyRulesDialog({ currentId, onCopy, onClose }: CopyRulesProps): ReactNode {
  const query = useQuery(allCampaignsQuery);
  const [chosenId, setChosenId] = useState("");
  const sources = (query.data?.campaigns ?? []).filter(
    ({ id, audience, deleted_at }) => id !== currentId && typeof audience === "object" && !deleted_at,
  );
  const source = sources.find(({ id }) => id === chosenId) ?? sources[0];
  // Unlike the list of campaigns, a definition is parsed without rounding large numbers.
  const copy = useMutation({
    mutationFn: fetchDefinition,
    onSuccess: ({ definition }) => {
      onCopy(definition.audience);
      onClose();
    },
  });
  return (
    <Dialog
      title="Copy rules from a campaign"
      onClose={onClose}
      mutation={copy}
      action={source && { label: "Copy rules", run: () => copy.mutate(source.id) }}
    >
      <Loaded query={query}>{() => !source && <p className="empty">No other campaign has rules.</p>}</Loaded>
      {source && (
        <>
          <Select
            label="Campaign"
            hint="Its rules replace the current audience."
            options={sources.map(({ id, name }) => [id, name ?? id] as const)}
            value={source.id}
            onChange={setChosenId}
          />
          <p className="targeting-sentence">{describeAudience(source.audience)}.</p>
        </>
      )}
    </Dialog>
  );
}
