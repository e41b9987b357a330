import { useQuery } from "@tanstack/react-query";
import { Plus, Upload } from "lucide-react";
import { lazy, type ReactNode, Suspense, useState } from "react";
import { Link } from "react-router";
import { useCaller } from "@/api/caller";
import { archivedCampaignsQuery, campaignsQuery } from "@/api/campaigns";
import { REFRESH_MS } from "@/api/queryClient";
import { useRecords } from "@/features/unsaved/useRecords";
import { Button } from "@/ui/Button";
import { Card, Loaded, Page } from "@/ui/Page";
import { LedgerWarning } from "./CampaignLinks";
import { CampaignList } from "./CampaignList";
import { StorageWarning } from "./CampaignStatus";
import { InstallCheck } from "./InstallCheck";

// This is the first page, so everything that it rarely shows loads on demand.
const Dialog = lazy(async () => ({ default: (await import("@/ui/Dialog")).Dialog }));
const UploadDialog = lazy(async () => ({ default: (await import("@/features/history/UploadDialog")).UploadDialog }));
const UnsavedCard = lazy(async () => ({ default: (await import("@/features/unsaved/UnsavedCard")).UnsavedCard }));
const Gallery = lazy(async () => ({ default: (await import("@/features/content/TemplateGallery")).TemplateGallery }));

export default function CampaignListPage(): ReactNode {
  const { canEdit } = useCaller();
  const query = useQuery({ ...campaignsQuery, refetchInterval: REFRESH_MS });
  const [dialog, setDialog] = useState<"install" | "upload" | null>(null);
  const unsaved = useRecords();
  const campaigns = query.data?.campaigns;
  const archived = useQuery({ ...archivedCampaignsQuery, enabled: campaigns?.length === 0 });
  const isEmpty = campaigns?.length === 0 && archived.data?.campaigns.length === 0;
  const isUndecided = campaigns?.length === 0 && archived.isPending;
  const actions = (
    <>
      {!isEmpty && <Button onClick={() => setDialog("install")}>Install</Button>}
      {canEdit && (
        <>
          <Button onClick={() => setDialog("upload")}>
            <Upload /> Upload
          </Button>
          <Link className="button primary" to="/templates">
            <Plus /> New campaign
          </Link>
        </>
      )}
    </>
  );
  const nextStep = canEdit ? "Start with a template below." : "Creating one requires the editor role.";
  return (
    <Page title="Campaigns" description={isEmpty && `No campaigns yet. ${nextStep}`} actions={actions}>
      {query.data && <StorageWarning storage={query.data.storage} />}
      {campaigns && <LedgerWarning campaigns={campaigns} shown={campaigns} />}
      <Suspense>{unsaved.length > 0 && <UnsavedCard records={unsaved} />}</Suspense>
      <Loaded query={query}>{(list) => !isEmpty && !isUndecided && <CampaignList campaigns={list.campaigns} />}</Loaded>
      {isEmpty && (
        <Card title="Install Engage">
          <InstallCheck />
        </Card>
      )}
      <Suspense>{isEmpty && canEdit && <Gallery />}</Suspense>
      <Suspense>
        {dialog === "upload" && <UploadDialog onClose={() => setDialog(null)} />}
        {dialog === "install" && (
          <Dialog title="Install Engage" isWide onClose={() => setDialog(null)}>
            <InstallCheck />
          </Dialog>
        )}
      </Suspense>
    </Page>
  );
}
