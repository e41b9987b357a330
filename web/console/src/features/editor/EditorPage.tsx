import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId, useState } from "react";
import { Link, Navigate, useNavigate, useSearchParams } from "react-router";
import { SNAPSHOT } from "@/features/history/stored";
import { campaignPath, usePathId } from "@/lib/paths";
import { ErrorNotice } from "@/ui/Notice";
import { Loading, Page } from "@/ui/Page";
import { Editor } from "./Editor";
import { openWork } from "./openWork";
import { removeWork } from "./useWork";
import { type Source, workKey } from "./work";

function toSource(campaignId: string, params: URLSearchParams): Source {
  if (campaignId) return { kind: "campaign", id: campaignId };
  const kind = params.has("copy") ? "copy" : "template";
  return { kind, id: params.get(kind) ?? "" };
}

export default function EditorPage(): ReactNode {
  const [params] = useSearchParams();
  const navigate = useNavigate();
  const source = toSource(usePathId(), params);
  const key = workKey(source);
  // Each session loads its work once. The first save changes the URL, but continues the session.
  const [session, setSession] = useState({ key, number: 0 });
  const restart = (): void => setSession({ key, number: session.number + 1 });
  if (session.key !== key) restart();
  const work = useQuery({
    ...SNAPSHOT,
    queryKey: ["editor", useId(), session.number],
    queryFn: () => openWork(source),
  });

  function moveToCampaign(id: string): void {
    setSession({ ...session, key: workKey({ kind: "campaign", id }) });
    void navigate(`${campaignPath(id)}/edit?step=${params.get("step") ?? "content"}`, { replace: true });
  }
  function discard(): void {
    removeWork(key);
    restart();
    document.getElementById("main")?.focus();
  }
  if (source.id === "") return <Navigate to="/templates" replace />;
  if (work.data)
    return (
      <Editor key={session.number} initial={work.data} urlKey={key} onCreated={moveToCampaign} onDiscard={discard} />
    );
  if (!work.error) return <Loading />;
  return (
    <Page title="Cannot open the editor">
      <ErrorNotice error={work.error} />
      <Link to="/campaigns">Go to campaigns</Link>
    </Page>
  );
}
