// The results of a search. It scans every shard, so it is not polled.

import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { api, bodyOf } from "@/api/client";
import type { Schemas } from "@/api/types";
import { formatValue } from "@/features/results/questions/model";
import { attributesQuery } from "@/features/targeting/attributes";
import { userPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { ErrorNotice } from "@/ui/Notice";
import { Card, Loading } from "@/ui/Page";
import { userAttributesQuery } from "./queries";
import type { Search } from "./UserSearch";

/** A condition may have 100 operators. */
const NAMES_MAX = 20;
/** The node tests a limited number of users per call. After this many empty pages, the search waits for a click. */
const CALLS_MAX = 20;

type Cursor = string | null | undefined;

async function findByAttributes(
  { names, text }: { names: string[]; text: string },
  start: Cursor,
  signal: AbortSignal,
): Promise<Schemas["AudienceUsers"]> {
  // Equality also finds numbers and booleans.
  const audience = { match: { $or: names.flatMap((name) => [{ [name]: text }, { [name]: { $contains: text } }]) } };
  let after = start;
  for (let calls = 1; ; calls += 1) {
    const page = await bodyOf(api.POST("/v1/audiences/users", { body: { audience, after }, signal }));
    if (page.users.length > 0 || !page.next || calls === CALLS_MAX) return page;
    after = page.next;
  }
}

/** Returns the attributes to search, or null while they load. The node lists those of a sample, which may lack `email`. */
function useSearchedNames(attribute: string): string[] | null {
  const { data, isPending } = useQuery(attributesQuery);
  if (attribute) return [attribute];
  if (isPending) return null;
  const personal = data?.attributes.map(({ name }) => name).filter((name) => /^(?!\$).*(mail|name)/i.test(name));
  return [...new Set(["email", "name", ...(personal ?? [])])].slice(0, NAMES_MAX);
}

export function MatchingUsers({ search }: { search: Search }): ReactNode {
  const text = search.text.trim();
  const names = useSearchedNames(search.attribute);
  const byId = useQuery({
    queryKey: ["users", text, "matches"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/users", { params: { query: { contains: text } }, signal })),
    enabled: !search.attribute,
    refetchOnWindowFocus: false,
  });
  const byAttribute = useInfiniteQuery({
    queryKey: ["users", text, "matches", names],
    queryFn: ({ pageParam, signal }) => findByAttributes({ names: names ?? [], text }, pageParam, signal),
    initialPageParam: undefined as Cursor,
    getNextPageParam: ({ next }) => next,
    enabled: names !== null,
    refetchOnWindowFocus: false,
  });
  const ids = search.attribute ? undefined : byId.data;
  const users = [...new Set([...(ids?.users ?? []), ...(byAttribute.data?.pages.flatMap((page) => page.users) ?? [])])];
  const error = (search.attribute ? null : byId.error) ?? byAttribute.error;
  const isLoading = byId.isLoading || byAttribute.isPending || byAttribute.isFetchingNextPage;
  const empty = byAttribute.hasNextPage
    ? "No match among the users searched so far."
    : `No user's ${search.attribute || "ID, email or name"} contains “${text}”.`;
  return (
    <Card title="Matching users" description={ids?.more && "More IDs match. Type more of the ID to find them."}>
      <ErrorNotice error={error} />
      {users.length > 0 && (
        <ul className="user-matches">
          {users.map((user) => (
            <Match key={user} user={user} names={names ?? []} />
          ))}
        </ul>
      )}
      {isLoading ? <Loading /> : users.length === 0 && !error && <p className="empty">{empty}</p>}
      {byAttribute.hasNextPage && (
        <Button disabled={isLoading} onClick={() => byAttribute.fetchNextPage()}>
          Search more users
        </Button>
      )}
    </Card>
  );
}

/** IDs are often opaque, so a match also shows the searched attributes. */
function Match({ user, names }: { user: string; names: string[] }): ReactNode {
  const { data } = useQuery({ ...userAttributesQuery(user), refetchOnWindowFocus: false });
  const values = Object.entries(data?.attributes ?? {}).filter(([name]) => names.includes(name));
  return (
    <li>
      <Link to={userPath(user)}>{user}</Link>{" "}
      <bdi className="muted">{values.map(([, value]) => formatValue(value)).join(" · ")}</bdi>
    </li>
  );
}
