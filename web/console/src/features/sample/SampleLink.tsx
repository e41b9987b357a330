import type { ReactNode } from "react";
import { Link } from "react-router";
import { useCaller } from "@/api/caller";
import { Notice } from "@/ui/Notice";

/** Offers the sample page to admins. */
export function SampleLink(): ReactNode {
  return (
    useCaller().isAdmin && (
      <Notice>
        <Link to="/sample">Open the sample page</Link> to get campaigns as a user would, without installing anything.
      </Notice>
    )
  );
}
