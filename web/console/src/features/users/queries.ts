import { queryOptions, type UseQueryResult, useQuery } from "@tanstack/react-query";
import { api, bodyOf } from "@/api/client";
import { hasStatus } from "@/api/errors";
import { queryClient, REFRESH_MS } from "@/api/queryClient";

type UserRequest = { params: { path: { user: string } }; signal: AbortSignal };

export const refreshUsers = (): Promise<void> => queryClient.invalidateQueries({ queryKey: ["users"] });

export const userAttributesQuery = (user: string) =>
  queryOptions({
    queryKey: ["users", user, "attributes"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/users/{user}/attributes", { params: { path: { user } }, signal })),
  });

export const userResponsesQuery = (user: string) =>
  queryOptions({
    queryKey: ["users", user, "responses"],
    queryFn: ({ signal }) => bodyOrNull(api.GET("/v1/users/{user}/responses", { params: { path: { user } }, signal })),
  });

/** Polls one part of a user's page. */
export function useUserQuery<T>(
  user: string,
  part: string,
  get: (request: UserRequest) => Promise<{ data?: T }>,
): UseQueryResult<NonNullable<T>> {
  return useQuery({
    queryKey: ["users", user, part],
    queryFn: ({ signal }) => bodyOf(get({ params: { path: { user } }, signal })),
    refetchInterval: REFRESH_MS,
  });
}

/** Returns the body of a call, or null if the node has no such user. */
export function bodyOrNull<T>(call: Promise<{ data?: T }>): Promise<NonNullable<T> | null> {
  return bodyOf(call).catch((error: unknown) => (hasStatus(error, 404) ? null : Promise.reject(error)));
}
