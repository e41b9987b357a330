import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCaller } from "@/api/caller";
import { fetchSettings } from "@/api/settings";
import { ssoQuery } from "@/api/sso";
import { SNAPSHOT } from "@/features/history/stored";
import { Notice } from "@/ui/Notice";
import { Loaded, Page } from "@/ui/Page";
import { NEEDS_UPGRADE } from "./form";
import { SettingsEditor } from "./SettingsEditor";
import { SignOutCard } from "./SignOutCard";

export default function SettingsPage(): ReactNode {
  const { isAdmin } = useCaller();
  const query = useQuery({ ...SNAPSHOT, queryKey: ["settings"], queryFn: fetchSettings });
  const sso = useQuery({ ...ssoQuery, enabled: isAdmin });
  return (
    <Page title="Team settings">
      <Loaded query={query}>
        {(stored) => (stored ? <SettingsEditor initial={stored.settings} /> : <Notice>{NEEDS_UPGRADE}</Notice>)}
      </Loaded>
      {isAdmin && sso.data?.enabled && query.data !== null && <SignOutCard />}
    </Page>
  );
}
