import { queryOptions } from "@tanstack/react-query";
import { api, bodyOf } from "@/api/client";

export const attributesQuery = queryOptions({
  queryKey: ["attributes"],
  queryFn: ({ signal }) => bodyOf(api.GET("/v1/attributes", { signal })),
  staleTime: 60_000,
});
