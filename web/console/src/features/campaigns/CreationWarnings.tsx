import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { creationWarningsQuery } from "@/api/campaigns";
import { parseProblem } from "@/features/editor/problems";
import { withLabels } from "@/features/history/labels";
import { Warnings } from "@/ui/Notice";

/** Shows the side effects of creating a campaign, such as an eviction. The review lists the warnings about fields. */
export function CreationWarnings({ id }: { id: string }): ReactNode {
  const { data } = useQuery(creationWarningsQuery(id));
  return <Warnings warnings={data?.filter((warning) => !parseProblem(warning).path).map(withLabels)} />;
}
