import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Users } from "lucide-react";
import type { ReactNode } from "react";
import { useDebounce } from "use-debounce";
import { Link } from "react-router";
import { api, bodyOf } from "@/api/client";
import type { Definition, Schemas } from "@/api/types";
import { formatNumber, plural } from "@/lib/format";
import { isSameJson, parseExactJson } from "@/lib/json";
import { userPath } from "@/lib/paths";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import { ErrorNotice, Notice, Warnings } from "@/ui/Notice";
import { MATCH_NOTHING } from "./rules/condition";

const EXAMPLES_MAX = 5;

/** Shows how many known users the audience and the percentage select. A list has no estimate. */
export function AudienceEstimate({ definition: { audience, percent } }: { definition: Definition }): ReactNode {
  if (audience === "listed") return null;
  if (isSameJson(audience, { match: MATCH_NOTHING })) {
    return <Notice tone="neutral">Complete the rules to see the size of the audience.</Notice>;
  }
  return <Estimate request={JSON.stringify({ audience, percent })} />;
}

function describeSize({ exact, users, known, needs_tags }: Schemas["AudienceEstimate"]): string {
  const size = `${formatNumber(users)} of ${plural(known, "known user")}`;
  if (needs_tags) return `Unknown until users connect: ${size} so far`;
  return exact ? size : `About ${size}`;
}

function Estimate({ request }: { request: string }): ReactNode {
  const [debounced] = useDebounce(request, TYPING_PAUSE_MS);
  const { data, error, isPlaceholderData } = useQuery({
    queryKey: ["estimate", debounced],
    queryFn: ({ signal }) => {
      const body = parseExactJson(debounced) as Schemas["EstimateRequest"];
      return bodyOf(api.POST("/v1/audiences/estimate", { body, signal }));
    },
    placeholderData: keepPreviousData,
  });
  if (error) return <ErrorNotice error={error} />;
  const isCurrent = data && debounced === request && !isPlaceholderData;
  const size = isCurrent && describeSize(data);
  return (
    <>
      <Notice>
        <Users /> <strong>{size || "Estimating…"}</strong>
        <p className="muted small">
          New users who match also get it. Devices and events are not part of this estimate.
        </p>
        {isCurrent && data.users > 0 && <Examples request={request} />}
      </Notice>
      <Warnings warnings={data?.warnings} />
    </>
  );
}

/** Links to a few users of the audience. They open in a new tab, so that the editor stays open. */
function Examples({ request }: { request: string }): ReactNode {
  const { audience, percent } = parseExactJson(request) as Schemas["EstimateRequest"];
  const { data, error } = useQuery({
    queryKey: ["audience-users", JSON.stringify(audience)],
    queryFn: ({ signal }) =>
      bodyOf(api.POST("/v1/audiences/users", { body: { audience, limit: EXAMPLES_MAX }, signal })),
    refetchOnWindowFocus: false,
  });
  if (error) return <p className="muted small">Examples cannot be listed: {error.message}.</p>;
  if (!data?.users.length) return null;
  return (
    <p className="small">
      {percent == null ? "Examples" : "Examples, before the percentage applies"}:{" "}
      {data.users.map((user, index) => (
        <span key={user}>
          {index > 0 && ", "}
          <Link to={userPath(user)} target="_blank">
            {user}
          </Link>
        </span>
      ))}
    </p>
  );
}
