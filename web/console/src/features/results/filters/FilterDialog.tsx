import { type ReactNode, useState } from "react";
import { hasStatus } from "@/api/errors";
import type { Campaign } from "@/api/types";
import { languageName } from "@/features/content/payload";
import { Dialog } from "@/ui/Dialog";
import { Select, TextField } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { useResponses, useSummary } from "../queries";
import { fieldsOf, formatValue, PAGE } from "../questions/model";
import { type Condition, type Filter, narrow } from "./filter";
import { LANGUAGE_SUBJECT, PAGE_SUBJECT, type Subject } from "./subjects";

interface FilterDialogProps {
  campaign: Campaign;
  subjects: Subject[];
  onAdd: (filter: Filter) => void;
  onClose: () => void;
}

const idOf = ({ operator, value = "" }: Condition): string => `${operator} ${value}`;
const languageCondition = (value: string): Condition => ({ label: languageName(value), operator: "is", value });

export function FilterDialog({ campaign, subjects, onAdd, onClose }: FilterDialogProps): ReactNode {
  const [form, setForm] = useState({ name: subjects[0]?.name, conditionId: "", value: "" });
  const subject = subjects.find(({ name }) => name === form.name) ?? LANGUAGE_SUBJECT;
  const split = useSummary(campaign, subject.by ? { by: subject.by } : null);
  // A summary cannot group by page, so the suggestions come from the newest responses.
  const newest = useResponses(campaign, subject === PAGE_SUBJECT ? narrow({}, [subject.name, "set", ""]) : null);
  const pages = newest.data?.lines.map(({ data }) => formatValue(fieldsOf(data)[PAGE])).sort();
  const values = pages ?? split.data?.groups.flatMap(({ value }) => value ?? []) ?? [];
  const isLanguage = subject === LANGUAGE_SUBJECT;
  const conditions = [...(isLanguage ? values.map(languageCondition) : []), ...subject.conditions];
  const condition = conditions.find((candidate) => idOf(candidate) === form.conditionId) ?? conditions[0];
  // An attribute with too many values has no suggestions, but can still be filtered.
  const hasTooMany = !isLanguage && hasStatus(split.error, 400);
  function add(): void {
    if (condition) onAdd([subject.name, condition.operator, condition.value ?? form.value]);
    onClose();
  }
  const isDisabled = !condition || (isLanguage && split.isPending);
  return (
    <Dialog title="Add filter" onClose={onClose} action={{ label: "Apply", run: add, isDisabled }}>
      <Select
        label="Filter by"
        value={subject.name}
        options={subjects.map(({ name, label }) => [name, label] as const)}
        onChange={(name) => setForm({ name, conditionId: "", value: "" })}
      />
      <Select
        label="Condition"
        value={condition ? idOf(condition) : ""}
        options={conditions.map((option) => [idOf(option), option.label] as const)}
        onChange={(conditionId) => setForm({ ...form, conditionId })}
      />
      {condition && condition.value === undefined && (
        <TextField
          label="Value"
          required
          {...(["min", "max"].includes(condition.operator) && { type: "number", step: "any" })}
          hint={hasTooMany && "This attribute has too many values to suggest."}
          suggestions={values}
          value={form.value}
          onChange={(value) => setForm({ ...form, value })}
        />
      )}
      {pages?.length === 0 && (
        <Notice>No response has a page. A survey stores it only while “Record the page” is selected.</Notice>
      )}
      <ErrorNotice error={hasTooMany ? null : split.error} />
    </Dialog>
  );
}
