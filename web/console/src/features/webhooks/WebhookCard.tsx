import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import type { Schemas } from "@/api/types";
import { formatList, formatNumber, formatTimestamp, humanize, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Menu } from "@/ui/Menu";
import { Badge, ErrorNotice, Notice } from "@/ui/Notice";
import { Card, Facts } from "@/ui/Page";
import { describeBacklog } from "./backlog";
import { partialAfterOf } from "./PartialAfterField";
import type { Webhook } from "./queries";
import { CHAT_SERVICES } from "./settings";
import { outcomeLabel } from "./WebhookDialog";

export type WebhookAction = "edit" | "replay" | "rotate" | "delete";

export function WebhookCard({
  webhook,
  matchLabel,
  onAction,
}: {
  webhook: Webhook;
  /** Replaces the JSON of the condition. */
  matchLabel?: string;
  onAction: (action: WebhookAction) => void;
}): ReactNode {
  const { name, state, format, failing_since: failingSince } = webhook;
  const test = useMutation({
    mutationFn: () => bodyOf(api.POST("/v1/webhooks/{name}/test", { params: { path: { name } } })),
  });
  const defaultOutcomes = format ? `Responses, including those left unfinished for ${partialAfterOf(webhook)}` : "All";
  const actions = (
    <>
      <Button disabled={test.isPending} onClick={() => test.mutate()}>
        Send test
      </Button>
      <Button onClick={() => onAction("edit")}>Edit</Button>
      <Menu
        label="More"
        items={[
          { label: "Replay", run: () => onAction("replay") },
          ...(format ? [] : [{ label: "Rotate secret", run: () => onAction("rotate") }]),
          { label: "Delete", run: () => onAction("delete"), isDangerous: true },
        ]}
      />
    </>
  );
  return (
    <Card title={name} description={<code>{webhook.url}</code>} actions={actions}>
      {state === "ended" && (
        <Notice tone="warning">
          The webhook stopped because the receiver returned 410. To restart it, edit and save it.
        </Notice>
      )}
      {format && state !== "active" && (
        <p className="muted">Responses wait, and are posted when the URL works again or you save a new one.</p>
      )}
      <Facts
        items={{
          Status: <Badge tone={state === "active" ? "good" : "danger"}>{humanize(state)}</Badge>,
          "Last error": webhook.error && <span className="text-danger">{webhook.error}</span>,
          "Failing since": failingSince && `${formatTimestamp(failingSince)} (${plural(webhook.tries, "attempt")})`,
          "Next retry": webhook.next_try_at && formatTimestamp(webhook.next_try_at),
          Service: format && CHAT_SERVICES[format],
          Outcomes: webhook.outcomes.map(outcomeLabel).join(", ") || defaultOutcomes,
          "Only for": webhook.campaigns.length > 0 && formatList(webhook.campaigns),
          Answers: webhook.match && (matchLabel ?? <code>{JSON.stringify(webhook.match)}</code>),
          Backlog: describeBacklog(webhook),
          Sent: plural(webhook.sent, "outcome"),
          "Last sent": webhook.last_sent_at && formatTimestamp(webhook.last_sent_at),
          "Rejected and skipped": webhook.last_rejected_at && (
            <span className="text-danger">
              {plural(webhook.rejected, "message")}, last on {formatTimestamp(webhook.last_rejected_at)} (
              {webhook.last_rejection})
            </span>
          ),
        }}
      />
      {test.isPending && <Notice>Sending a test…</Notice>}
      {test.data && <TestNotice result={test.data} state={state} />}
      <ErrorNotice error={test.error} />
    </Card>
  );
}

function TestNotice({ result, state }: { result: Schemas["TestAnswer"]; state: Webhook["state"] }): ReactNode {
  const { delivered, status, error, took_ms } = result;
  const response = `the receiver returned ${status} in ${formatNumber(took_ms)} ms`;
  if (!delivered) return <Notice tone="danger">The test failed: {error ?? response}.</Notice>;
  if (state === "active") return <Notice tone="good">The test succeeded: {response}.</Notice>;
  return (
    <Notice tone="warning">
      The test succeeded: {response}. A test does not send the backlog, so the status stays “{humanize(state)}” until
      the receiver accepts a real message. To retry now, choose Edit and then Save.
    </Notice>
  );
}
