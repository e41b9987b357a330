import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId, useState } from "react";
import { Link, Navigate, useNavigate, useSearchParams } from "react-router";
import { useCaller } from "@/api/caller";
import { SNAPSHOT } from "@/features/history/stored";
import { campaignPath, usePathId } from "@/lib/paths";
import { ErrorNotice } from "@/ui/Notice";
import { Loading, Page } from "@/ui/Page";
import { Editor } from "./Editor";
import { openFresh, openWork } from "./openWork";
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
  const { name: owner } = useCaller();
  // Each session loads its work once. The first save changes the URL, but continues the session.
  const [session, setSession] = useState({ key, owner, number: 0, open: openWork });
  const restart = (open: typeof openWork): void => setSession({ key, owner, number: session.number + 1, open });
  if (session.key !== key || session.owner !== owner) restart(openWork);
  const work = useQuery({
    ...SNAPSHOT,
    queryKey: ["editor", useId(), session.number],
    queryFn: () => session.open(owner, source),
  });

  function moveToCampaign(id: string): void {
    setSession({ ...session, key: workKey({ kind: "campaign", id }) });
    void navigate(`${campaignPath(id)}/edit?step=${params.get("step") ?? "content"}`, { replace: true });
  }
  function reopen(open: typeof openWork): void {
    restart(open);
    document.getElementById("main")?.focus();
  }
  if (source.id === "") return <Navigate to="/templates" replace />;
  if (work.data)
    return (
      <Editor
        key={session.number}
        initial={work.data}
        urlKey={key}
        onCreated={moveToCampaign}
        onDiscarded={() => reopen(openFresh)}
        onReload={() => reopen(openWork)}
      />
    );
  if (!work.error) return <Loading />;
  return (
    <Page title="Cannot open the editor">
      <ErrorNotice error={work.error} />
      <Link to="/campaigns">Go to campaigns</Link>
    </Page>
  );
}
