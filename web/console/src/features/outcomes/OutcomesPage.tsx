import type { ReactNode } from "react";
import { Link, useLocation } from "react-router";
import { Page } from "@/ui/Page";
import { pastOutcomesPath } from "./filter";
import { LiveOutcomes } from "./LiveOutcomes";
import { PastOutcomes } from "./PastOutcomes";

export default function OutcomesPage(): ReactNode {
  const segment = useLocation().pathname.split("/")[2] ?? "";
  return (
    <Page title="Outcomes" description="Every offer, view, answer and dismissal, across all users.">
      <nav className="tabs" aria-label="Outcomes">
        <Link to="/outcomes" aria-current={segment === ""}>
          Live
        </Link>
        <Link to={pastOutcomesPath({})} aria-current={segment !== ""}>
          Past
        </Link>
      </nav>
      {segment === "" ? <LiveOutcomes /> : <PastOutcomes segment={segment} />}
    </Page>
  );
}
