import { useQueries } from "@tanstack/react-query";
import { campaignQuery } from "@/api/campaigns";
import type { Campaign, Definition } from "@/api/types";
import { isObject } from "@/lib/json";

/** Returns the IDs of the campaigns that an audience refers to. */
export function followedIds(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(followedIds);
  if (!isObject(value)) return [];
  const id = isObject(value.$campaign) && value.$campaign.id;
  return [...(id && typeof id === "string" ? [id] : []), ...followedIds(Object.values(value))];
}

/** Loads the campaigns that an audience refers to. Sentences use the IDs of those that are not loaded. */
export function useFollowed(audience: Definition["audience"]): Campaign[] {
  const queries = [...new Set(followedIds(audience))].map(campaignQuery);
  return useQueries({ queries }).flatMap(({ data }) => data ?? []);
}
