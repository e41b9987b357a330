import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useCaller } from "@/api/caller";
import { NODE_URL } from "@/api/client";
import type { Campaign } from "@/api/types";
import type { Payload } from "@/features/content/payload";
import { personalize } from "@/features/content/personalize";
import { questionsOf } from "@/features/results/questions/model";
import type { UserList } from "@/features/targeting/list/reader";
import { useUserList } from "@/features/targeting/list/useUserList";
import { VisitorsDisabled } from "@/features/targeting/VisitorsCard";
import { safeName, saveFile } from "@/lib/files";
import { plural } from "@/lib/format";
import { CopyableText } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Segmented, Select, TextField } from "@/ui/Field";
import { Notice, Warnings } from "@/ui/Notice";
import { createTokens, LINK_COLUMN, TOKEN_COLUMN, toMailMerge } from "./links";
import { ratingHtml } from "./ratingHtml";
import { useReminder } from "./useReminder";

const PARTS = { links: "Personal links", email: "Rating in an email", page: "Public page" };
const EXPIRIES = { "1d": "1 day", "7d": "7 days", "14d": "14 days", "30d": "30 days", "90d": "90 days" };

interface PartProps {
  campaign: Campaign;
  /** The URL of `/s`. */
  pageUrl: string;
}

export function ShareDialog({ campaign, onClose }: { campaign: Campaign; onClose: () => void }): ReactNode {
  const { public_url, isAdmin, editors_create_links } = useCaller();
  const canCreateLinks = isAdmin || editors_create_links;
  const pageUrl = `${(public_url ?? NODE_URL.href).replace(/\/+$/, "")}/s`;
  const [part, setPart] = useState<keyof typeof PARTS>("links");
  const [expires, setExpires] = useState<keyof typeof EXPIRIES>("30d");
  const { fields, list, users: listed, isReady, warning, note, lookup } = useUserList("merge");
  const { fields: reminderFields, users } = useReminder(campaign, listed);
  const download = useMutation({
    mutationFn: async (list: UserList) => {
      const { tokens, warnings } = await createTokens(campaign.id, users, expires);
      const file = new Blob([toMailMerge(list, tokens, pageUrl, lookup)], { type: "text/csv" });
      saveFile(`${safeName(campaign.id)}-links.csv`, file);
      return { users, warnings };
    },
  });
  const result = download.data?.users === users ? download.data : undefined;
  const action = {
    label: download.isPending ? "Creating links…" : `Download ${plural(users.length, "link")}`,
    run: () => list && download.mutate(list),
    isDisabled: !isReady || users.length === 0,
  };
  const hasForm = part === "links" && canCreateLinks;
  return (
    <Dialog title="Share" isWide onClose={onClose} mutation={download} action={hasForm ? action : undefined}>
      <Segmented label="Share with" options={PARTS} value={part} onChange={setPart} />
      {!public_url && (
        <Notice tone="warning">
          Links use the console's address, {NODE_URL.href}. If your users cannot reach it, ask an operator to set{" "}
          <code>http.public_url</code>.
        </Notice>
      )}
      {part === "links" && (
        <p>
          Engage sends no email. Download a CSV file with a link for each user, and send it with your own mail tool.
          Whoever has a link can answer as that user, and sees their partial answers.
        </p>
      )}
      {part === "links" && !canCreateLinks && (
        <Notice>
          Ask an admin to create the links. An operator can allow editors to create them, with the setting{" "}
          <code>auth.editors_create_links</code>.
        </Notice>
      )}
      {hasForm && (
        <>
          {fields}
          {reminderFields}
          <div className="targeting-short">
            <Select label="Links expire after" options={EXPIRIES} value={expires} onChange={setExpires} />
          </div>
          {result && (
            <Notice tone={warning ? "warning" : "good"}>
              Downloaded {plural(users.length, "link")}. The file has your columns, <code>{LINK_COLUMN}</code> and{" "}
              <code>{TOKEN_COLUMN}</code>. Keep it private. {warning ?? note}
            </Notice>
          )}
          <Warnings warnings={result?.warnings} />
        </>
      )}
      {part === "email" && <EmailRating campaign={campaign} pageUrl={pageUrl} />}
      {part === "page" && <PublicPage campaign={campaign} pageUrl={pageUrl} />}
    </Dialog>
  );
}

function EmailRating({ campaign, pageUrl }: PartProps): ReactNode {
  const [mergeField, setMergeField] = useState(`{{${TOKEN_COLUMN}}}`);
  // The mail tool does not know Engage's placeholders, so they show their fallbacks.
  const blanks = new Map(campaign.personalize?.map((name) => [name, ""]));
  const [first] = questionsOf(personalize(campaign.engagement?.payload as Payload, blanks));
  if (first?.type !== "rating") return <p>This needs a survey whose first question is a rating.</p>;
  return (
    <>
      <p>
        Paste this HTML into your email, and merge it with the file of personal links. Each rating opens the survey's
        first question with that rating selected, and one more click confirms it. That keeps mail scanners from
        answering.
      </p>
      <TextField
        label="Merge field"
        hint={`How your mail tool inserts the column ${TOKEN_COLUMN}.`}
        value={mergeField}
        onChange={setMergeField}
      />
      <CopyableText text={ratingHtml(first, pageUrl, mergeField)} label="Copy HTML" />
    </>
  );
}

function PublicPage({ campaign: { id, visitors, on_request }, pageUrl }: PartProps): ReactNode {
  const { visitors_enabled } = useCaller();
  if (!visitors || !on_request) {
    return (
      <p>
        This survey has no public page. To get one, edit it: include signed-out visitors under Audience, and let it open
        on request under Timing.
      </p>
    );
  }
  if (!visitors_enabled) return <VisitorsDisabled />;
  return (
    <>
      <p>Anyone can answer at this address without signing in, and can answer again in a new tab.</p>
      <CopyableText text={`${pageUrl}/${encodeURIComponent(id)}`} label="Copy address" />
    </>
  );
}
