import { useLocation } from "react-router";

export const campaignPath = (id: string): string => `/campaigns/${encodeURIComponent(id)}`;
export const userPath = (id: string): string => `/users/${encodeURIComponent(id)}`;

/** Returns the ID in `/campaigns/ID` or `/users/ID`. The router's `useParams` would turn `%2F` in an ID into a slash. */
export function usePathId(): string {
  const segment = useLocation().pathname.split("/")[2] ?? "";
  try {
    return decodeURIComponent(segment);
  } catch {
    // A typed URL can have a `%` that starts no escape.
    return segment;
  }
}
