import { queryOptions } from "@tanstack/react-query";
import pLimit from "p-limit";
import { api, bodyOf } from "@/api/client";
import type { Campaign } from "@/api/types";

const limit = pLimit(3);

/** Loads the engagement and the variants' payloads, which the campaign list omits. */
export const revisionQuery = ({ id, created_at, revision }: Campaign) =>
  queryOptions({
    queryKey: ["revision", id, created_at, revision],
    queryFn: ({ signal }) => limit(() => bodyOf(api.GET("/v1/campaigns/{id}", { params: { path: { id } }, signal }))),
    staleTime: Number.POSITIVE_INFINITY,
  });
