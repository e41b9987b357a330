import createClient from "openapi-fetch";
import { anySignal } from "@/lib/signals";
import { ApiError, NetworkError } from "./errors";
import { currentSession, expireSession, isLoggedIn } from "./session";
import type { paths } from "./types";

/** The node's URL, ending in a slash. It has a path if a proxy serves the node under one. */
export const NODE_URL = new URL(".", globalThis.location?.href ?? "http://localhost");

/** The limit for a response's headers. A body, such as an export, may take longer. */
const RESPONSE_TIMEOUT_MS = 60_000;

async function send(request: Request): Promise<Response> {
  const session = currentSession();
  // The node reads its session cookie only with `Authorization: Session`, which other sites cannot send.
  const authorization = session.key === null ? "Session" : `Bearer ${session.key}`;
  if (!request.headers.has("authorization")) request.headers.set("authorization", authorization);
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), RESPONSE_TIMEOUT_MS);
  const response = await fetch(request, { signal: anySignal(request.signal, timeout.signal) })
    .catch((error: unknown) => {
      throw request.signal.reason?.name === "AbortError" ? error : new NetworkError(error);
    })
    .finally(() => clearTimeout(timer));
  if (response.ok) return response;
  if (response.status === 401 && isLoggedIn(session) && session === currentSession()) expireSession();
  // A proxy's error page is not JSON.
  throw new ApiError(response.status, await response.json().catch(() => ({})));
}

/** The typed HTTP API. A failed call throws `ApiError` or `NetworkError`. */
export const api = createClient<paths>({ baseUrl: NODE_URL.href, fetch: send, cache: "no-store", redirect: "error" });

/** Returns the body of a call, as in `bodyOf(api.GET("/v1/key"))`. */
export async function bodyOf<T>(call: Promise<{ data?: T }>): Promise<NonNullable<T>> {
  return (await call).data as NonNullable<T>;
}

/** A proxy that compresses a response marks its ETag as weak. */
export const etagOf = (response: Response): string => response.headers.get("etag")?.replace(/^W\//, "") ?? "";
