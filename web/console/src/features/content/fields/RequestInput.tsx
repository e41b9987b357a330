import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { campaignsQuery } from "@/api/campaigns";
import { nameOf } from "@/features/campaigns/CampaignStatus";
import { Select } from "@/ui/Field";
import type { Binding } from "../binding";

/** Selects the campaign that a button or checklist item opens. */
export function RequestInput({ value = "", path, set }: Binding<string | undefined>): ReactNode {
  const { data, error } = useQuery(campaignsQuery);
  const requestable = data?.campaigns.filter(({ on_request, state }) => on_request && state !== "ended") ?? [];
  const options = new Map([["", "None"], ...requestable.map((one) => [one.id, nameOf(one)] as const)]);
  const chosen = requestable.find(({ id }) => id === value);
  if (!options.has(value)) options.set(value, value);
  function hint(): ReactNode {
    if (!data) return error && `The campaigns could not be loaded: ${error.message}`;
    if (chosen?.state === "draft") return <span className="text-warning">Launch that campaign too.</span>;
    if (value && !chosen) return <span className="text-warning">Users cannot open that campaign.</span>;
    return requestable.length === 0 && "First let users open that campaign, under its Timing.";
  }
  return (
    <Select
      label="Open a campaign"
      {...{ value, path }}
      options={[...options]}
      hint={hint()}
      onChange={(id) => set(id || undefined)}
    />
  );
}
