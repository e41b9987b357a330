// The warnings that need more than the form: received events, attributes, other campaigns and earlier revisions.

import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { revisionsQuery } from "@/api/campaigns";
import type { Definition } from "@/api/types";
import { PAYLOAD_PATH } from "@/features/content/binding";
import { useIsConfirmed } from "@/features/content/confirmed";
import { findOutdated, OUTDATED, type Translated, trackSources, translationsOf } from "@/features/content/outdated";
import { checkSkipped } from "@/features/content/questions/skipped";
import { TEMPLATES } from "@/features/content/templates";
import { useUnknownAttributes } from "@/features/content/unknownAttributes";
import { useEventWarnings } from "@/features/targeting/events";
import { useOverlapWarnings } from "@/features/targeting/overlaps";
import type { Problem } from "@/ui/Field";
import type { Step } from "./useSteps";
import type { Work } from "./work";

export function useWarnings(id: string, work: Work, definition: Definition, step: Step): Problem[] {
  const unknown = useUnknownAttributes(definition.personalize ?? []);
  return [
    ...findSkipped(work, definition),
    ...useEventWarnings(definition, work.saved?.campaign),
    ...useOverlapWarnings(id, definition, step === "timing" || step === "review"),
    ...[...(unknown?.values() ?? [])].map((message) => ({ path: "personalize", message, isWarning: true })),
    ...useTranslationWarnings(work, definition),
  ];
}

const payloadOf = ({ variants, engagement }: Definition, variant?: string): unknown =>
  variants?.find(({ id }) => id === variant)?.payload ?? engagement.payload;

function findSkipped({ base, saved }: Work, definition: Definition): Problem[] {
  // A draft that is opened again may still have the rules of its template.
  const templates = base.draft ? TEMPLATES.map((template) => template.definition) : [];
  const earlier = [base, saved?.definition ?? base, ...templates];
  function check(path: string, variant?: string): Problem[] {
    const payloads = earlier.map((one) => payloadOf(one, variant));
    return checkSkipped(payloadOf(definition, variant), payloads, path);
  }
  const main = check(PAYLOAD_PATH);
  const variants = (definition.variants ?? []).flatMap(({ id, payload }, index) =>
    payload ? check(`variants[${index}].payload`, id) : [],
  );
  return [...main, ...variants.filter(({ message }) => main.every((other) => other.message !== message))];
}

function useTranslationWarnings({ saved, form }: Work, definition: Definition): Problem[] {
  const main = definition.engagement.payload;
  const variants = definition.variants ?? [];
  const isTranslated = [main, ...variants.map(({ payload }) => payload)].some((one) => translationsOf(one).length > 0);
  const { data, error } = useQuery({
    ...revisionsQuery(saved?.campaign.id ?? ""),
    enabled: saved !== null && isTranslated,
  });
  const history = useMemo(() => {
    const definitions = (data ?? []).map((revision) => revision.definition).reverse();
    const ids = [undefined, ...(definitions.at(-1)?.variants ?? []).map(({ id }) => id)];
    return new Map(ids.map((id) => [id, definitions.map((one) => payloadOf(one, id)).reduce(trackSources, {})]));
  }, [data]);
  const isConfirmed = useIsConfirmed();
  const toProblems = (outdated: Translated[], prefix: string): Problem[] =>
    outdated
      .filter((translation) => !isConfirmed(translation))
      .map(({ path }) => ({ path: path.replace(PAYLOAD_PATH, prefix), message: OUTDATED, isWarning: true }));
  const mainRecords = [history.get(undefined) ?? {}, form.content.sources ?? {}];
  return [
    ...toProblems(findOutdated(main, mainRecords), PAYLOAD_PATH),
    ...variants.flatMap(({ id, payload }, index) => {
      const own = [history.get(id) ?? {}, form.experiment.variants[index]?.edited?.form.sources ?? {}];
      // A variant inherits the translations of the main content, even of a text that it rewrites.
      const outdated = findOutdated(payload, [...own, ...mainRecords, trackSources({}, main)]);
      return toProblems(outdated, `variants[${index}].payload`);
    }),
    ...(error ? [{ path: "", message: `Translations cannot be checked: ${error.message}.`, isWarning: true }] : []),
  ];
}
