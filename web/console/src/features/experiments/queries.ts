import { type UseQueryResult, useQuery } from "@tanstack/react-query";
import { api, bodyOf } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign, Schemas } from "@/api/types";

export type Experiment = Schemas["ExperimentAnswer"];
export type VariantResult = Experiment["variants"][number];

export const hasExperiment = (campaign?: Campaign): boolean => Boolean(campaign?.goal || campaign?.variants?.length);

export function useExperiment(campaign: Campaign | undefined): UseQueryResult<Experiment> {
  const id = campaign?.id ?? "";
  return useQuery({
    queryKey: ["campaigns", id, "experiment"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/campaigns/{id}/experiment", { params: { path: { id } }, signal })),
    enabled: hasExperiment(campaign),
    refetchInterval: REFRESH_MS,
  });
}
