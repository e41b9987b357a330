/**
 * The page's HTTP requests. The client reports a node without capacity like a network failure, so the page checks the
 * responses itself.
 */

/** The wait after a response without `Retry-After`. The client's backoff also applies. */
const DEFAULT_WAIT_MS = 1_000;

export interface Admission {
  /** After a 429 or 503, this rejects without sending a request until `Retry-After` has passed. */
  fetch(input: RequestInfo | URL, init?: RequestInit): Promise<Response>;
  /** Returns whether the latest request got a 429 or 503. */
  isBusy(): boolean;
  /** Returns whether the node responds to a request. */
  isReachable(): Promise<boolean>;
}

export const isBusyResponse = ({ status }: Response): boolean => status === 429 || status === 503;

export function createAdmission(url: string): Admission {
  let isBusy = false;
  let retryAt = 0;
  return {
    async fetch(input, init) {
      if (isBusy && Date.now() < retryAt) throw new Error("the service is busy");
      isBusy = false;
      const response = await fetch(input, init);
      if (!isBusyResponse(response)) return response;
      const waitMs = Number(response.headers.get("retry-after")) * 1000 || DEFAULT_WAIT_MS;
      isBusy = true;
      retryAt = Date.now() + waitMs;
      // The attempt after a stream may be a WebSocket, which does not pass through this function.
      if (`${input}`.endsWith("/v1/stream")) await new Promise((resolve) => setTimeout(resolve, waitMs));
      return response;
    },
    isBusy: () => isBusy,
    isReachable: () =>
      fetch(`${url}/v1/visitors`, { cache: "no-store", credentials: "omit" }).then(
        // Any other server error may come from a proxy that cannot reach the node.
        (response) => response.status < 500 || isBusyResponse(response),
        () => false,
      ),
  };
}
