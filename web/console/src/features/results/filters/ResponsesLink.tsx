import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import { campaignPath, usePathId } from "@/lib/paths";
import type { Filter } from "./filter";

/** Opens the Responses tab with the current filters and one more. */
export function ResponsesLink({ filter, children }: { filter: Filter; children: ReactNode }): ReactNode {
  const [params] = useSearchParams();
  const next = new URLSearchParams(params);
  next.append("filter", JSON.stringify(filter));
  return (
    <Link to={`${campaignPath(usePathId())}/responses?${next}`} title="Open these responses">
      {children}
    </Link>
  );
}
