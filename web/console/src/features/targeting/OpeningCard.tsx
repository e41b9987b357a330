import type { ReactNode } from "react";
import { escapeHtml } from "@/lib/snippets";
import { CopyableText } from "@/ui/Button";
import { Segmented, Select } from "@/ui/Field";
import { Card } from "@/ui/Page";
import { type TargetingStepProps, withTriggerKind } from "./form";

const WAYS = { automatic: "Automatically", both: "Automatically and on request", request: "Only on request" };
const REQUESTS = { once: "Until the user has completed it", repeat: "Any number of times" };

export function OpeningCard({ id, form, onChange }: TargetingStepProps & { id: string }): ReactNode {
  const isManual = form.automatic === false;
  const automaticWay = form.on_request ? "both" : "automatic";
  function setWay(way: keyof typeof WAYS): void {
    const on_request = way === "automatic" ? undefined : (form.on_request ?? "once");
    if (way !== "request") onChange({ ...form, on_request, automatic: undefined });
    else onChange({ ...withTriggerKind(form, "none"), on_request, automatic: false });
  }
  return (
    <Card title="Opening" description="A user can request a campaign, for example with a feedback button.">
      <Segmented label="Opens" options={WAYS} value={isManual ? "request" : automaticWay} onChange={setWay} />
      {(isManual || form.on_request) && (
        <div className="targeting-short">
          <Select<keyof typeof REQUESTS | "">
            label="Requests"
            path="on_request"
            hint="A request ignores the percentage, trigger, pages, snooze, group and global cap."
            options={isManual ? { ...REQUESTS, "": "Only through personal links" } : REQUESTS}
            value={form.on_request ?? ""}
            onChange={(mode) => onChange({ ...form, on_request: mode || undefined })}
          />
        </div>
      )}
      {form.on_request && <RequestSnippet id={id} />}
    </Card>
  );
}

export function RequestSnippet({ id }: { id: string }): ReactNode {
  return (
    <>
      <p className="muted">On a page with the script tag, a click on any element with this attribute opens it.</p>
      <CopyableText
        text={`<button type="button" data-engage-request="${escapeHtml(id)}">Feedback</button>`}
        label="Copy button"
      />
    </>
  );
}
