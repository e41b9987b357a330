import { useQuery } from "@tanstack/react-query";
import pLimit from "p-limit";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { api, bodyOf } from "@/api/client";
import { userPath } from "@/lib/paths";
import { useOnScreen } from "@/lib/useOnScreen";

const NAME_MAX_AGE_MS = 300_000;
const limit = pLimit(3);

export function displayName({ name, email }: Record<string, unknown> = {}): string | null {
  return [name, email].filter((value) => typeof value === "string").find((text) => text.trim()) ?? null;
}

async function fetchName(user: string, signal: AbortSignal): Promise<string | null> {
  const { attributes } = await bodyOf(api.GET("/v1/users/{user}/attributes", { params: { path: { user } }, signal }));
  return displayName(attributes);
}

/** Links to a user by the attribute `name` or `email`, which loads while the link is on screen, or else by ID. */
export function UserLink({ user }: { user: string }): ReactNode {
  const [isOnScreen, observe] = useOnScreen();
  const { data: name } = useQuery({
    queryKey: ["users", user, "name"],
    queryFn: ({ signal }) => limit(() => fetchName(user, signal)),
    subscribed: isOnScreen,
    staleTime: NAME_MAX_AGE_MS,
  });
  return (
    <Link className="user-text" to={userPath(user)} title={name ? user : undefined}>
      <bdi ref={observe}>{name ?? user}</bdi>
    </Link>
  );
}
