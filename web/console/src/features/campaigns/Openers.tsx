// The unfinished campaigns with a checklist item or a button that opens another campaign.

import { useQueries, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { campaignsQuery } from "@/api/campaigns";
import type { Campaign } from "@/api/types";
import { asBuiltIn, CHECKLIST, isMessage, isMessageKind, originalLanguage, textOf } from "@/features/content/payload";
import { formatList } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Notice } from "@/ui/Notice";
import { nameOf } from "./CampaignStatus";
import { revisionQuery } from "./revisionQuery";

interface Openers {
  campaigns: { opener: Campaign; labels: string[] }[];
  isChecking: boolean;
  error: Error | null;
}

/** Returns the labels of the items or buttons that request `id`, in all variants. */
function labelsOf({ engagement, variants }: Campaign, id: string): string[] {
  const labels = [engagement, ...(variants ?? [])].flatMap((content) => {
    const view = asBuiltIn(content?.payload);
    const controls = view?.kind === CHECKLIST ? view.items : (view && isMessage(view) && view.buttons) || [];
    return controls
      .filter(({ request }) => request === id)
      .map(({ text }) => `“${textOf(text, originalLanguage(view ?? {}))}”`);
  });
  return [...new Set(labels)];
}

export function useOpeners({ id }: Campaign): Openers {
  const list = useQuery(campaignsQuery);
  const isCandidate = (other: Campaign): boolean =>
    other.id !== id && other.state !== "ended" && (other.kind === CHECKLIST || isMessageKind(other.kind));
  const details = useQueries({ queries: (list.data?.campaigns ?? []).filter(isCandidate).map(revisionQuery) });
  return {
    campaigns: details
      .flatMap(({ data }) => (data ? { opener: data, labels: labelsOf(data, id) } : []))
      .filter(({ labels }) => labels.length > 0),
    isChecking: !list.isFetchedAfterMount || details.some(({ isPending }) => isPending),
    error: details.find(({ error }) => error)?.error ?? null,
  };
}

interface OpenersNoticeProps {
  campaign: Campaign;
  openers: Openers;
  isDeletion?: boolean;
}

export function OpenersNotice({ campaign, openers, isDeletion = false }: OpenersNoticeProps): ReactNode {
  const { campaigns, error } = openers;
  // A checklist leaves out the item of an ended campaign. The item returns once a deleted campaign is removed.
  const isLeftOut = ({ kind }: Campaign): boolean => kind === CHECKLIST && !isDeletion;
  const needsEdit = campaigns.some(({ opener }) => !isLeftOut(opener));
  function describeEffect(opener: Campaign): string {
    if (isLeftOut(opener)) return "will be left out for users who have not ticked it.";
    const risk = opener.kind === CHECKLIST ? " Users may then be unable to finish the checklist." : "";
    return `will open nothing.${risk}`;
  }
  return (
    <>
      {campaign.on_request && campaign.state !== "ended" && <p>Buttons in your app will no longer open it.</p>}
      {error && <Notice tone="warning">Campaigns that open this one cannot be listed: {error.message}.</Notice>}
      {campaigns.length > 0 && (
        <Notice tone={needsEdit ? "warning" : "info"}>
          <strong>Other campaigns open this one.</strong> {needsEdit && "Edit them first."}
          <ul>
            {campaigns.map(({ opener, labels }) => (
              <li key={opener.id}>
                <Link to={campaignPath(opener.id)}>{nameOf(opener)}</Link>: {formatList(labels)}{" "}
                {describeEffect(opener)}
              </li>
            ))}
          </ul>
        </Notice>
      )}
    </>
  );
}
