import { useMutation } from "@tanstack/react-query";
import { Plus, Trash2 } from "lucide-react";
import { type ReactNode, useRef, useState } from "react";
import { hasStatus } from "@/api/errors";
import { queryClient } from "@/api/queryClient";
import { useKeptForm } from "@/features/unsaved/useKeptForm";
import { humanize } from "@/lib/format";
import { isSameJson } from "@/lib/json";
import { Button, IconButton } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, ProblemsContext, TextArea, TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { checkRows, isFilled, mergeRows, rowOf, TOPICS_MAX, type TopicRow, topicOf } from "./topicForm";
import { type StoredTopics, saveTopics, topicsQuery } from "./topics";

interface TopicsDialogProps {
  stored: StoredTopics;
  /** Starts a new topic, unless it is empty. */
  keyword: string;
  onClose: () => void;
}

const newRow = (keyword: string): TopicRow => rowOf({ name: humanize(keyword), keywords: [keyword], match: "words" });

interface Edit {
  /** The stored topics that the rows started from. */
  base: StoredTopics;
  rows: TopicRow[];
}

function isChanged({ base, rows }: Edit): boolean {
  const unchanged = base.topics.map((topic) => topicOf(rowOf(topic, topic)));
  return !isSameJson(rows.filter(isFilled).map(topicOf), unchanged);
}

export function TopicsDialog({ stored, keyword, onClose }: TopicsDialogProps): ReactNode {
  function open(kept: Edit = { base: stored, rows: stored.topics.map((topic) => rowOf(topic, topic)) }): Edit {
    const needsRow = keyword
      ? kept.rows.every((row) => row.stored || row.keywords !== keyword)
      : kept.rows.length === 0;
    return needsRow ? { ...kept, rows: [...kept.rows, newRow(keyword)] } : kept;
  }
  const { form, setForm, notice, forget } = useKeptForm("topics", open, isChanged);
  const { base, rows } = form;
  const setRows = (changed: TopicRow[]): void => setForm({ base, rows: changed });
  const [showsProblems, setShowsProblems] = useState(false);
  const addButton = useRef<HTMLButtonElement>(null);
  const filled = rows.filter(isFilled);
  const problems = checkRows(filled);
  const saving = useMutation({
    mutationFn: () => saveTopics({ topics: filled.map(topicOf), etag: base.etag }),
    onSuccess: () => {
      forget();
      onClose();
    },
    onError: async (error) => {
      const latest = hasStatus(error, 412) && (await queryClient.fetchQuery(topicsQuery).catch(() => null));
      if (!latest) return;
      setForm((current) => ({ base: latest, rows: mergeRows(current.rows, base.topics, latest.topics) }));
    },
  });
  const hasConflict = hasStatus(saving.error, 412);
  function save(): void {
    setShowsProblems(problems.length > 0);
    if (problems[0]) document.querySelector<HTMLElement>(`[data-path="${problems[0].path}"]`)?.focus();
    else saving.mutate();
  }
  function edit(row: TopicRow, change: Partial<TopicRow>): void {
    setRows(rows.map((other) => (other === row ? { ...row, ...change } : other)));
  }
  function remove(row: TopicRow): void {
    setRows(rows.filter((other) => other !== row));
    addButton.current?.focus();
  }
  return (
    <Dialog
      title="Topics"
      isWide
      onClose={onClose}
      onCancel={forget}
      mutation={{ isPending: saving.isPending, error: hasConflict ? null : saving.error }}
      action={{ label: "Save topics", run: save, isDisabled: filled.length > TOPICS_MAX }}
    >
      {notice}
      <p className="muted">
        Topics apply to all of your team's surveys, including past responses. Separate keywords with commas. A keyword
        matches the start of a word, so “pric” finds “price” and “Pricing”. A keyword of up to three letters, such as
        “ai”, must be the whole word. Accents must match.
      </p>
      <ProblemsContext value={showsProblems ? problems : []}>
        {rows.map((row, index) => (
          <fieldset key={row.key} className="topic-fields" aria-label={`Topic ${index + 1}`}>
            <TextField
              label="Name"
              path={`${row.key}.name`}
              autoFocus={!row.stored}
              value={row.name}
              onChange={(name) => edit(row, { name })}
            />
            <TextArea
              label="Keywords"
              path={`${row.key}.keywords`}
              dir="auto"
              value={row.keywords}
              onChange={(keywords) => edit(row, { keywords })}
            />
            <IconButton icon={Trash2} label="Remove topic" onClick={() => remove(row)} />
            <Checkbox
              label="Also match inside words"
              value={row.match !== "words"}
              onChange={(isOn) => edit(row, { match: isOn ? undefined : "words" })}
            />
          </fieldset>
        ))}
      </ProblemsContext>
      <div className="row">
        <Button
          isRepeatable
          ref={addButton}
          disabled={rows.length >= TOPICS_MAX}
          onClick={() => setRows([...rows, newRow("")])}
        >
          <Plus /> Add topic
        </Button>
        {rows.length >= TOPICS_MAX && (
          <span className="text-warning">A team can have at most {TOPICS_MAX} topics.</span>
        )}
      </div>
      {hasConflict && (
        <Notice tone="warning">
          Not saved, because a colleague has changed the topics. Check the combined list above, and save again.
        </Notice>
      )}
    </Dialog>
  );
}
