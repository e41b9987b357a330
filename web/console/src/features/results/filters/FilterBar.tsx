import { ListFilter, X } from "lucide-react";
import { type ReactNode, useRef, useState } from "react";
import type { Campaign } from "@/api/types";
import { Button } from "@/ui/Button";
import { Select, TextField } from "@/ui/Field";
import { type Days, describeDays, PRESETS } from "./dates";
import { FilterDialog } from "./FilterDialog";
import type { Filter, Filters } from "./filter";
import { describeFilter, type Subject } from "./subjects";
import { useUrlState } from "./useUrlState";

const RANGES = [...PRESETS.map(({ id, label }) => [id, label] as const), ["custom", "Custom"] as const];
const NO_DAYS = { from: "", to: "" };
const DATE_INPUT = { type: "date", max: "9999-12-31", hideLabel: true };

export function FilterBar({
  campaign,
  filters,
  subjects,
}: {
  campaign: Campaign;
  filters: Filters;
  subjects: Subject[];
}): ReactNode {
  const { range, days, conditions, isActive } = filters;
  const [, update] = useUrlState();
  const [isAdding, setIsAdding] = useState(false);
  const addButton = useRef<HTMLButtonElement>(null);
  const setDays = (change: Partial<Days>): void => update({ range: "custom", ...days, ...change });
  function setConditions(next: Filter[], dates = {}): void {
    update({ filter: next.map((filter) => JSON.stringify(filter)), ...dates });
    addButton.current?.focus();
  }
  return (
    <fieldset className="row result-filters screen-only" aria-label="Filters">
      <Select
        label="Date range"
        hideLabel
        value={range}
        options={RANGES}
        onChange={(next) => update({ range: next, ...(next === "custom" ? days : NO_DAYS) })}
      />
      {range !== "" && (
        <div className="row">
          <TextField label="From" {...DATE_INPUT} value={days.from} onChange={(from) => setDays({ from })} />
          <span className="muted">to</span>
          <TextField label="To" {...DATE_INPUT} value={days.to} onChange={(to) => setDays({ to })} />
          <span className="muted small">UTC</span>
        </div>
      )}
      <Button ref={addButton} onClick={() => setIsAdding(true)}>
        <ListFilter /> Add filter
      </Button>
      {conditions.map((filter) => {
        const [subject, condition] = describeFilter(filter, subjects);
        const label = `Remove filter: ${subject} ${condition}`;
        const remove = (): void => setConditions(conditions.filter((other) => other !== filter));
        return (
          <Button
            key={JSON.stringify(filter)}
            className="result-chip"
            aria-label={label}
            title={label}
            onClick={remove}
          >
            <span className="muted">{subject}</span> <span>{condition}</span> <X />
          </Button>
        );
      })}
      {isActive && (
        <Button variant="ghost" onClick={() => setConditions([], { range: "", ...NO_DAYS })}>
          Clear filters
        </Button>
      )}
      {isAdding && (
        <FilterDialog
          campaign={campaign}
          subjects={subjects}
          onAdd={(filter) => setConditions([...conditions, filter])}
          onClose={() => setIsAdding(false)}
        />
      )}
    </fieldset>
  );
}

/** Replaces the filter bar on paper. */
export function PrintedFilters({ filters, subjects }: { filters: Filters; subjects: Subject[] }): ReactNode {
  return (
    <div className="print-only">
      <p>
        <strong>Date range:</strong> {describeDays(filters.days)}
      </p>
      {filters.conditions.map((filter) => (
        <p key={JSON.stringify(filter)} className="user-text">
          <strong>Filter:</strong> {describeFilter(filter, subjects).join(" · ")}
        </p>
      ))}
    </div>
  );
}
