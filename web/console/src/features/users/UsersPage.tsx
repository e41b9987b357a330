import "./users.css";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Link, useSearchParams } from "react-router";
import { useCaller } from "@/api/caller";
import { api } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import type { Schemas } from "@/api/types";
import { isFilterable, pastOutcomesPath } from "@/features/outcomes/filter";
import { plural } from "@/lib/format";
import { usePathId, userPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { Badge, Notice } from "@/ui/Notice";
import { Loaded, Page } from "@/ui/Page";
import { Answers } from "./Answers";
import { Deliveries } from "./Deliveries";
import { MatchingUsers } from "./MatchingUsers";
import { EraseDialog, ExportButton } from "./PrivacyActions";
import { bodyOrNull, userAttributesQuery, userResponsesQuery } from "./queries";
import { Attributes, Explanations } from "./Targeting";
import { UserDetails } from "./UserDetails";
import { displayName } from "./UserLink";
import { UserSearch } from "./UserSearch";

export default function UsersPage(): ReactNode {
  const user = usePathId();
  const [params] = useSearchParams();
  // In a request, `.` and `..` would resolve to another route.
  if (!["", ".", ".."].includes(user)) return <UserPage key={user} user={user} />;
  const search = { text: params.get("text") ?? user, attribute: params.get("attribute") ?? "" };
  return (
    <Page title="Users" description="Find a user to see their attributes and answers, and why a campaign is not shown.">
      <UserSearch key={JSON.stringify(search)} initial={search} />
      {search.text.trim() && <MatchingUsers search={search} />}
    </Page>
  );
}

function UserPage({ user }: { user: string }): ReactNode {
  const { isAdmin } = useCaller();
  // The dialog stays open when the erasure turns the user into an unknown one.
  const [isErasing, setErasing] = useState(false);
  const record = useQuery({
    queryKey: ["users", user],
    queryFn: ({ signal }) => bodyOrNull(api.GET("/v1/users/{user}", { params: { path: { user } }, signal })),
    refetchInterval: REFRESH_MS,
  });
  // Responses can outlast the user's record.
  const responses = useQuery({ ...userResponsesQuery(user), enabled: record.data === null });
  const isUnknown = record.data === null && responses.data !== undefined && !responses.data?.responses.length;
  const actions = (
    <>
      {isFilterable(user) && (
        <Link className="button" to={pastOutcomesPath({ user })}>
          View outcomes
        </Link>
      )}
      {isAdmin && <ExportButton user={user} />}
      {isAdmin && <Button onClick={() => setErasing(true)}>Erase</Button>}
    </>
  );
  function renderPage(found: Schemas["UserAnswer"] | null): ReactNode {
    if (isUnknown) return <UnknownUser user={user} actions={actions} />;
    const page = <KnownUser user={user} record={found} actions={actions} />;
    return found ? page : <Loaded query={responses}>{() => page}</Loaded>;
  }
  return (
    <div className="page">
      <Loaded query={record}>{renderPage}</Loaded>
      {isErasing && <EraseDialog user={user} mergedInto={record.data?.merged_into} onClose={() => setErasing(false)} />}
    </div>
  );
}

interface Props {
  user: string;
  actions: ReactNode;
}

function UnknownUser({ user, actions }: Props): ReactNode {
  const search = { text: user, attribute: "" };
  return (
    <Page title={`Search for “${user}”`} description="No user has this ID.">
      <UserSearch initial={search} />
      <MatchingUsers search={search} />
      <details>
        <summary>Look for older data under this ID</summary>
        <div className="row">{actions}</div>
      </details>
    </Page>
  );
}

function KnownUser({ user, record, actions }: Props & { record: Schemas["UserAnswer"] | null }): ReactNode {
  const online = record?.devices.filter((device) => !device.lease_until).length;
  const status = online ? <Badge tone="good">Online on {plural(online, "device")}</Badge> : <Badge>Offline</Badge>;
  const name = displayName(useQuery(userAttributesQuery(user)).data?.attributes);
  const description = (
    <div className="row">
      {status}
      {name && name !== user && (
        <span className="user-text">
          ID: <bdi>{user}</bdi>
        </span>
      )}
    </div>
  );
  const searchAndActions = (
    <>
      <UserSearch />
      {actions}
    </>
  );
  return (
    <Page title={name ?? user} description={description} actions={searchAndActions}>
      {record?.merged_into && (
        <Notice>
          This ID was merged into <Link to={userPath(record.merged_into)}>{record.merged_into}</Link>.
        </Notice>
      )}
      <div className="columns">
        <Attributes user={user} />
        <Answers user={user} />
      </div>
      <Explanations user={user} />
      {record && <Deliveries user={user} />}
      {record && <UserDetails record={record} />}
    </Page>
  );
}
