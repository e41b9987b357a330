import { lazy, type ReactNode } from "react";
import { Link, Navigate, Outlet, Route, Routes } from "react-router";
import { useCaller } from "@/api/caller";
import { Page } from "@/ui/Page";

const CampaignListPage = lazy(() => import("@/features/campaigns/CampaignListPage"));
const CampaignPage = lazy(() => import("@/features/campaigns/CampaignPage"));
const TemplatesPage = lazy(() => import("@/features/campaigns/TemplatesPage"));
const EditorPage = lazy(() => import("@/features/editor/EditorPage"));
const UsersPage = lazy(() => import("@/features/users/UsersPage"));
const OutcomesPage = lazy(() => import("@/features/outcomes/OutcomesPage"));
const OperationsPage = lazy(() => import("@/features/operations/OperationsPage"));
const WebhooksPage = lazy(() => import("@/features/webhooks/WebhooksPage"));
const SettingsPage = lazy(() => import("@/features/settings/SettingsPage"));
const SamplePage = lazy(() => import("@/features/sample/SamplePage"));
const AuditPage = lazy(() => import("@/features/audit/AuditPage"));

export function AppRoutes(): ReactNode {
  const { isAdmin, canEdit } = useCaller();
  return (
    <Routes>
      <Route path="campaigns" element={<CampaignListPage />} />
      <Route path="campaigns/:id/*" element={<CampaignPage />} />
      <Route path="users/:id?" element={<UsersPage />} />
      <Route path="outcomes/*" element={<OutcomesPage />} />
      <Route element={canEdit ? <Outlet /> : <Forbidden required="editor or admin" />}>
        <Route path="templates" element={<TemplatesPage />} />
        <Route path="new" element={<EditorPage />} />
        <Route path="campaigns/:id/edit" element={<EditorPage />} />
        <Route path="settings" element={<SettingsPage />} />
      </Route>
      <Route element={isAdmin ? <Outlet /> : <Forbidden required="admin" />}>
        <Route path="overview" element={<OperationsPage tab="overview" />} />
        <Route path="nodes" element={<OperationsPage tab="nodes" />} />
        <Route path="shards" element={<OperationsPage tab="shards" />} />
        <Route path="webhooks" element={<WebhooksPage />} />
        <Route path="sample" element={<SamplePage />} />
        <Route path="audit" element={<AuditPage />} />
      </Route>
      <Route path="*" element={<Navigate to="/campaigns" replace />} />
    </Routes>
  );
}

function Forbidden({ required }: { required: string }): ReactNode {
  const { role } = useCaller();
  return (
    <Page title="No access" description={`This page requires the ${required} role. Your role is ${role}.`}>
      <Link to="/campaigns">Go to campaigns</Link>
    </Page>
  );
}
