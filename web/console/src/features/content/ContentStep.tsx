import "./content.css";
import { Braces } from "lucide-react";
import type { ReactNode } from "react";
import { Button } from "@/ui/Button";
import { AppearanceCard } from "./appearance/AppearanceCard";
import { bindPayload } from "./binding";
import { ContentContext } from "./fields/context";
import { type ContentForm, parseContent, resolveSettleOn } from "./form";
import { JsonCard } from "./JsonCard";
import { ViewFields } from "./kinds";
import { LanguagesCard } from "./LanguagesCard";
import { languagesOf } from "./languages";
import { trackSources } from "./outdated";
import { asBuiltIn } from "./payload";

interface ContentProps {
  form: ContentForm;
  onChange: (form: ContentForm) => void;
  /** The number of steps, once an offer has fixed it. */
  lockedSteps: number | undefined;
  /** A variant has the steps, choices, buttons and settling of the main content. */
  isVariant: boolean;
  children: ReactNode;
}

/** The cards of the Content step. The editor supplies ProblemsContext, the name field and the preview. */
export function ContentStep({ form, onChange, lockedSteps, isVariant, children }: ContentProps): ReactNode {
  const { content } = form;
  const isLocked = lockedSteps !== undefined;
  const isJson = typeof content === "string";
  const view = asBuiltIn(parseContent(form).payload);
  function update(changes: Partial<ContentForm>): void {
    // After the first offer, adding or removing buttons no longer changes when the campaign settles.
    const next = { ...form, ...(isLocked && { settleOn: resolveSettleOn(form, view) }), ...changes };
    const sources = { ...trackSources(form.sources ?? {}, view), ...changes.sources };
    onChange({ ...next, sources: trackSources(sources, parseContent(next).payload) });
  }
  function switchMode(): void {
    const next = isJson ? (view ?? content) : JSON.stringify(content, null, 2);
    update({ content: next, lang: undefined, translations: undefined });
  }
  return (
    <>
      {isJson ? (
        <JsonCard form={form} json={content} isCustom={!view && !isVariant} isLocked={isLocked} update={update} />
      ) : (
        <ContentContext value={{ original: languagesOf(content)[0], isLocked, minSteps: lockedSteps ?? 1, isVariant }}>
          <ViewFields
            {...bindPayload(content, (next) => update({ content: next, lang: undefined }))}
            settleOn={{ value: form.settleOn, path: "engagement.settle_on", set: (settleOn) => update({ settleOn }) }}
          />
          <AppearanceCard {...bindPayload(content, (next) => update({ content: next }))} />
          <LanguagesCard payload={content} added={form.translations} sources={form.sources} update={update} />
        </ContentContext>
      )}
      {children}
      <Button variant="ghost" disabled={isJson && !view} onClick={switchMode}>
        <Braces /> {isJson ? "Edit as form" : "Edit as JSON"}
      </Button>
    </>
  );
}
