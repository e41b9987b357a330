// Reads the stored state that a write depends on. These requests bypass the query cache.

import { fetchDefinition, type StoredDefinition } from "@/api/campaigns";
import { api, bodyOf } from "@/api/client";
import { hasStatus } from "@/api/errors";
import type { Campaign, Definition } from "@/api/types";

export interface StoredCampaign extends StoredDefinition {
  campaign: Campaign;
}

/** Options for a query whose result must not change while the user reviews it, and is never reused. */
export const SNAPSHOT = { gcTime: 0, staleTime: Number.POSITIVE_INFINITY, structuralSharing: false };

function nullIfMissing(error: unknown): null {
  if (hasStatus(error, 404)) return null;
  throw error;
}

/** Returns the campaign, even if it was deleted, or null if the ID is unused. */
export function findCampaign(id: string): Promise<Campaign | null> {
  return bodyOf(api.GET("/v1/campaigns/{id}", { params: { path: { id } } })).catch(nullIfMissing);
}

/** A campaign that only reached its quota or end time is editable, so that it can be extended. */
export const isEditable = (campaign: Campaign): boolean => campaign.ended_by !== "publisher" && !campaign.archived_at;

/** Returns null if the campaign does not exist, or was ended, archived or deleted. */
export async function findEditable(id: string): Promise<StoredCampaign | null> {
  // The ETag is read first, so that it is never newer than the campaign.
  const stored = await fetchDefinition(id).catch(nullIfMissing);
  const campaign = stored && (await findCampaign(id));
  return campaign && isEditable(campaign) ? { ...stored, campaign } : null;
}

/** Returns the definition as a draft or as a launched campaign, without `again`. */
export function withDraft({ draft: _draft, again: _again, ...settings }: Definition, isDraft: boolean): Definition {
  return isDraft ? { ...settings, draft: true } : settings;
}

/** Returns why `id` is not a valid campaign ID, or null if it is valid. */
export function validateId(id: string): string | null {
  if (id === "") return "Enter an ID.";
  if (id === "." || id === "..") return "An ID cannot be one or two dots.";
  return new TextEncoder().encode(id).length > 128 ? "An ID can have at most 128 bytes." : null;
}
