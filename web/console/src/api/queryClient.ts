import { QueryClient } from "@tanstack/react-query";
import { isTransient } from "./errors";
import { subscribeToSession } from "./session";

/** How often a visible page reloads its data. */
export const REFRESH_MS = 3000;

// With the network mode `always`, a node on localhost stays usable while the browser is offline.
export const queryClient = new QueryClient({
  defaultOptions: {
    queries: { networkMode: "always", retry: (count, error) => count < 1 && isTransient(error) },
    mutations: { networkMode: "always" },
  },
});

// The next login may have another role.
subscribeToSession(() => queryClient.clear());
