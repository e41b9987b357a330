import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { useCaller } from "@/api/caller";
import { api } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import { isFilterable, pastOutcomesPath } from "@/features/outcomes/filter";
import { plural } from "@/lib/format";
import { usePathId, userPath } from "@/lib/paths";
import { Badge, Notice } from "@/ui/Notice";
import { Loaded, Page } from "@/ui/Page";
import { Answers } from "./Answers";
import { Deliveries } from "./Deliveries";
import { PrivacyActions } from "./PrivacyActions";
import { bodyOrNull } from "./queries";
import { Attributes, Explanations } from "./Targeting";
import { UserDetails } from "./UserDetails";
import { MatchingUsers, UserSearch } from "./UserSearch";

export default function UsersPage(): ReactNode {
  const user = usePathId();
  // In a request, `.` and `..` would resolve to another route.
  if (!["", ".", ".."].includes(user)) return <UserPage key={user} user={user} />;
  return (
    <Page title="Users" description="Find a user to see their attributes and answers, and why a campaign is not shown.">
      <UserSearch />
      {user && <MatchingUsers text={user} />}
    </Page>
  );
}

function UserPage({ user }: { user: string }): ReactNode {
  const { isAdmin } = useCaller();
  // A user without deliveries or devices has no record, but may still have attributes and responses.
  const query = useQuery({
    queryKey: ["users", user],
    queryFn: ({ signal }) => bodyOrNull(api.GET("/v1/users/{user}", { params: { path: { user } }, signal })),
    refetchInterval: REFRESH_MS,
  });
  const mergedInto = query.data?.merged_into;
  const online = query.data?.devices.filter((device) => !device.lease_until).length;
  const status = online ? <Badge tone="good">Online on {plural(online, "device")}</Badge> : <Badge>Offline</Badge>;
  const actions = (
    <>
      <UserSearch />
      {isFilterable(user) && (
        <Link className="button" to={pastOutcomesPath({ user })}>
          View outcomes
        </Link>
      )}
      {isAdmin && <PrivacyActions user={user} mergedInto={mergedInto} />}
    </>
  );
  return (
    <Page title={user} description={query.data && status} actions={actions}>
      {mergedInto && (
        <Notice>
          This ID was merged into <Link to={userPath(mergedInto)}>{mergedInto}</Link>.
        </Notice>
      )}
      <Loaded query={query}>
        {(record) => (
          <>
            {!record && <Notice>No user with this exact ID has recent deliveries or a connected device.</Notice>}
            {!record && <MatchingUsers text={user} />}
            <div className="columns">
              <Attributes user={user} />
              <Answers user={user} />
            </div>
            <Explanations user={user} />
            {record && <Deliveries user={user} />}
            {record && <UserDetails record={record} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}
