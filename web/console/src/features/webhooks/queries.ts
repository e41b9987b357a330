import { queryOptions } from "@tanstack/react-query";
import { api, bodyOf } from "@/api/client";
import { queryClient } from "@/api/queryClient";
import type { Schemas } from "@/api/types";

export type Webhook = Schemas["WebhookAnswer"];
export type Reader = Schemas["ReaderAnswer"];

export const coversCampaign = ({ campaigns }: Webhook, id: string): boolean =>
  campaigns.length === 0 || campaigns.includes(id);

export const webhooksQuery = queryOptions({
  queryKey: ["webhooks"],
  queryFn: async ({ signal }) => (await bodyOf(api.GET("/v1/webhooks", { signal }))).webhooks,
});

export const readersQuery = queryOptions({
  queryKey: ["readers"],
  queryFn: async ({ signal }) => (await bodyOf(api.GET("/v1/outcomes/readers", { signal }))).readers,
});

export const refreshWebhooks = (): Promise<void> => queryClient.invalidateQueries(webhooksQuery);
export const refreshReaders = (): Promise<void> => queryClient.invalidateQueries(readersQuery);
