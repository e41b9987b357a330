import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCaller } from "@/api/caller";
import { fetchSettings } from "@/api/settings";
import { ssoQuery } from "@/api/sso";
import { SNAPSHOT } from "@/features/history/stored";
import { Loaded, Page } from "@/ui/Page";
import { SettingsEditor } from "./SettingsEditor";
import { SignOutCard } from "./SignOutCard";

export default function SettingsPage(): ReactNode {
  const { isAdmin } = useCaller();
  const query = useQuery({ ...SNAPSHOT, queryKey: ["settings"], queryFn: fetchSettings });
  const sso = useQuery({ ...ssoQuery, enabled: isAdmin });
  return (
    <Page title="Team settings">
      <Loaded query={query}>{({ settings }) => <SettingsEditor initial={settings} />}</Loaded>
      {isAdmin && sso.data?.enabled && <SignOutCard />}
    </Page>
  );
}
