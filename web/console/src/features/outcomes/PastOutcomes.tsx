import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useState } from "react";
import { useLocation, useNavigate } from "react-router";
import { ApiError } from "@/api/errors";
import { Downloads } from "@/features/results/Downloads";
import { plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Select, TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Loaded } from "@/ui/Page";
import { Pager } from "@/ui/Pager";
import { type FeedQuery, fetchEndCursor, readFeed, requestCsv } from "./feed";
import { type OutcomeFilter, parseFilter, pastOutcomesPath, toQuery } from "./filter";
import { OUTCOME_LABELS } from "./labels";
import { OutcomeTable } from "./OutcomeTable";
import { type FeedPage, readBackward, readForward } from "./paging";

const ORDERS = { newest: "Newest first", oldest: "Oldest first" };
const KINDS = {
  "": "All",
  "step,completed,dismissed,late": "User actions",
  "completed,dismissed,expired,withdrawn,dropped": "Final outcomes",
  ...OUTCOME_LABELS,
};

async function loadPage(filter: OutcomeFilter, start: string | undefined, signal: AbortSignal): Promise<FeedPage> {
  const read = (query: FeedQuery): ReturnType<typeof readFeed> => readFeed({ ...toQuery(filter), ...query }, signal);
  if (filter.from === "oldest") return readForward(read, start);
  return readBackward(read, start ?? (await fetchEndCursor(signal)));
}

/** `segment` is the part of the path that holds the filter. */
export function PastOutcomes({ segment }: { segment: string }): ReactNode {
  const navigate = useNavigate();
  const { key } = useLocation();
  const [form, setForm] = useState(parseFilter(segment));
  useEffect(() => setForm(parseFilter(segment)), [segment]);
  const apply = (change: Partial<OutcomeFilter>): void => void navigate(pastOutcomesPath({ ...form, ...change }));
  // A URL can select any combination of outcomes.
  const kinds: Record<string, string> = Object.hasOwn(KINDS, form.outcome)
    ? KINDS
    : { ...KINDS, [form.outcome]: form.outcome };
  const name = ["outcomes", ...Object.values(toQuery(form))].join("-").slice(0, 80);
  const placeholder = "id-1, id-2";
  return (
    <>
      <form
        className="row bottom"
        onSubmit={(event) => {
          event.preventDefault();
          apply({});
        }}
      >
        <TextField
          label="Campaign or message"
          placeholder={placeholder}
          value={form.id}
          onChange={(id) => setForm({ ...form, id })}
        />
        <TextField
          label="User"
          placeholder={placeholder}
          value={form.user}
          onChange={(user) => setForm({ ...form, user })}
        />
        <Select label="Outcome" options={kinds} value={form.outcome} onChange={(outcome) => apply({ outcome })} />
        <Select label="Order" options={ORDERS} value={form.from} onChange={(from) => apply({ from })} />
        <Button type="submit" variant="primary">
          Show
        </Button>
        <Downloads
          files={[
            { label: "Export CSV", fileName: `${name}.csv`, request: (signal) => requestCsv(toQuery(form), signal) },
          ]}
        />
      </form>
      {/* Submitting the same filter again also reloads the first page. */}
      <OutcomePages key={key + segment} filter={parseFilter(segment)} />
    </>
  );
}

function OutcomePages({ filter }: { filter: OutcomeFilter }): ReactNode {
  const [starts, setStarts] = useState<string[]>([]);
  const query = useQuery({
    queryKey: ["outcomes", filter, starts.at(-1)],
    queryFn: ({ signal }) => loadPage(filter, starts.at(-1), signal),
    placeholderData: keepPreviousData,
    refetchOnWindowFocus: false,
    gcTime: 0,
  });
  const { oldest, gone } = query.error instanceof ApiError ? query.error.problem : {};
  const next = query.isFetching ? null : (oldest ?? query.data?.next);
  const empty = query.data?.next
    ? "No matches so far. Press Newer to search further."
    : "No outcomes found within the retention period.";
  return (
    <div className="card stack">
      <Pager starts={starts} next={next} onChange={setStarts} isOldestFirst={filter.from === "oldest"}>
        {query.isPlaceholderData && "is loading…"}
      </Pager>
      {oldest ? (
        <Notice tone="warning">
          {gone ? plural(gone, "outcome is", "outcomes are") : "These outcomes are"} no longer retained. Press Newer to
          continue with the oldest retained outcome.
        </Notice>
      ) : (
        <Loaded query={query}>{({ rows }) => <OutcomeTable label="Past outcomes" rows={rows} empty={empty} />}</Loaded>
      )}
    </div>
  );
}
