// This module is in the entry bundle, so it must not import charts.

import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link, useMatch } from "react-router";
import { Notice } from "@/ui/Notice";
import { ProblemText, sortedProblems } from "./health";
import { SLOW_REFRESH_MS, statusQuery, useWarnings } from "./queries";

/** Shows urgent cluster problems above every page but the overview. */
export function ClusterAlert(): ReactNode {
  const { data: status } = useQuery({ ...statusQuery, refetchInterval: SLOW_REFRESH_MS });
  const urgent = useWarnings(status).filter((warning) => warning.isUrgent);
  const isOverview = useMatch("/overview");
  const problems = sortedProblems(status?.health);
  if (isOverview || problems.length + urgent.length === 0) return null;
  const state = status?.health?.state;
  return (
    <Notice tone={state === "unavailable" || urgent.length > 0 ? "danger" : "warning"}>
      {problems[0] && <strong>The cluster is {state}.</strong>} {problems[0] && <ProblemText problem={problems[0]} />}{" "}
      {urgent[0] && <strong>{urgent[0].title}.</strong>} <Link to="/overview">View cluster health</Link>
    </Notice>
  );
}

/** Links to the consoles of the other nodes, from the last known membership. */
export function OtherNodeLinks(): ReactNode {
  const { data: status } = useQuery({ ...statusQuery, enabled: false });
  const others = status?.nodes.filter(({ name, state }) => name !== status.servingNode && state !== "unreachable");
  if (!others?.length) return null;
  return (
    <p className="row">
      Log in on another node:
      {others.map(({ id, name, http }) => (
        <a key={id} href={`${location.protocol}//${http}/console`} rel="noreferrer">
          {name}
        </a>
      ))}
    </p>
  );
}
