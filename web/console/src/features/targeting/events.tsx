// Compares the event of a trigger or goal with the events that the app sends.

import { queryOptions, useQuery } from "@tanstack/react-query";
import type { ComponentProps, ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import type { Campaign, Definition, Schemas } from "@/api/types";
import { asBuiltIn, pageEventsOf } from "@/features/content/payload";
import { useExperiment } from "@/features/experiments/queries";
import { findCloseMatch } from "@/lib/closeMatch";
import { formatDateTime } from "@/lib/format";
import { Button } from "@/ui/Button";
import { type Problem, TextField } from "@/ui/Field";

/** It is refreshed so that a warning disappears once a developer has sent the event. */
export const eventsQuery = queryOptions({
  queryKey: ["events"],
  queryFn: ({ signal }) => bodyOf(api.GET("/v1/events", { signal })),
  refetchInterval: 10_000,
});

const namesOf = (list: Schemas["EventList"] | undefined): string[] => list?.events.map(({ name }) => name) ?? [];

export function useEventWarnings({ trigger, goal, engagement }: Definition, saved?: Campaign): Problem[] {
  const experiment = useExperiment(saved?.goal ? saved : undefined);
  const view = asBuiltIn(engagement.payload);
  const pageEvents = pageEventsOf(view);
  const { data, error } = useQuery({ ...eventsQuery, enabled: Boolean(trigger || goal || pageEvents.some(Boolean)) });
  const names = namesOf(data);
  // The nodes' list starts empty after a restart, but the campaign's results prove that an event has arrived.
  const proven = [
    (experiment.isLoading || experiment.data?.variants.some(({ converted }) => converted > 0)) && saved?.goal?.event,
    Boolean(saved?.totals.offered) && saved?.trigger?.event,
  ];
  function check(path: string, event: string | undefined, effect: string): Problem[] {
    if (!event || names.includes(event) || proven.includes(event)) return [];
    if (!data)
      return error ? [{ path, message: `The name cannot be checked: ${error.message}.`, isWarning: true }] : [];
    const match = findCloseMatch(event, names);
    const sentences = [
      `No “${event}” event has arrived since ${formatDateTime(data.since)}.`,
      data.warnings?.length && "Some nodes could not be asked.",
      match ? `Did you mean “${match}”?` : `${effect} until your app sends exactly this name.`,
    ];
    return [{ path, message: sentences.filter(Boolean).join(" "), isWarning: true }];
  }
  return [
    ...check("trigger.event", trigger?.event, "Nobody gets the campaign"),
    ...check("goal.event", goal?.event, "Nobody converts"),
    ...pageEvents.flatMap((event, index) =>
      view?.kind === "tour"
        ? check(`engagement.payload.stops[${index}].event`, event, "Users can only skip this stop")
        : check(`engagement.payload.items[${index}].event`, event, "It ticks nothing"),
    ),
  ];
}

/** Suggests the received events, and offers to correct a misspelt one. */
export function EventField({ hint, ...field }: ComponentProps<typeof TextField>): ReactNode {
  const names = namesOf(useQuery(eventsQuery).data);
  const typed = field.value.trim();
  const match = typed && !names.includes(typed) && findCloseMatch(typed, names);
  const correction = match && <Button onClick={() => field.onChange(match)}>Use “{match}”</Button>;
  return <TextField {...field} autoCapitalize="off" suggestions={names} hint={correction || hint} />;
}
