import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import { campaignPath, usePathId } from "@/lib/paths";
import type { Filter } from "./filter";

interface ResponsesLinkProps {
  filter: Filter;
  /** The filter that the surrounding card applies to all its numbers. */
  within?: Filter;
  children: ReactNode;
}

/** Opens the Responses tab with the current filters and one more. */
export function ResponsesLink({ filter, within, children }: ResponsesLinkProps): ReactNode {
  const [params] = useSearchParams();
  const next = new URLSearchParams(params);
  if (within) next.append("filter", JSON.stringify(within));
  next.append("filter", JSON.stringify(filter));
  return (
    <Link to={`${campaignPath(usePathId())}/responses?${next}`} title="Open these responses">
      {children}
    </Link>
  );
}
