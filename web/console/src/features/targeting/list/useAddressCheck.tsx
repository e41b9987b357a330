import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useMemo, useState } from "react";
import { formatNumber, plural } from "@/lib/format";
import { anySignal } from "@/lib/signals";
import { Button } from "@/ui/Button";
import { ErrorNotice, Notice, type Tone } from "@/ui/Notice";
import { addressOf, checkSample, type Lookup, lookUp, sampleOf } from "./lookup";

/** Each batch of addresses costs a scan of all users. */
const LOOKUP_MAX = 100_000;
const CHECK_TIMEOUT_MS = 15_000;

const WARNINGS = {
  addresses: "This list has email addresses of users with other IDs. Only a user ID reaches a user.",
  unknown: "These look like email addresses, and a sample of them has no known user. Only a user ID reaches a user.",
  failed: "These look like email addresses. The list could not be checked against the known users.",
};

interface AddressCheck {
  /** The state of the check or the lookup, with its button. */
  notice: ReactNode;
  isPending?: boolean;
  /** Why the entries may reach nobody. */
  warning?: string;
  lookup?: Lookup;
}

/** Offers to look up the email addresses in a list, unless they are user IDs. A new `entries` array resets the lookup. */
export function useAddressCheck(entries: string[]): AddressCheck {
  const sample = useMemo(() => sampleOf(entries), [entries]);
  const hasAddresses = sample.some(addressOf);
  const check = useQuery({
    queryKey: ["addressCheck", sample],
    queryFn: ({ signal }) => checkSample(sample, anySignal(signal, AbortSignal.timeout(CHECK_TIMEOUT_MS))),
    enabled: hasAddresses,
    retry: false,
    refetchOnWindowFocus: false,
    gcTime: 0,
  });
  const [done, setDone] = useState(0);
  const search = useMutation({
    mutationFn: (run: { entries: string[]; abort: AbortController }) => lookUp(run.entries, run.abort.signal, setDone),
    gcTime: 0,
  });
  const run = search.variables?.entries === entries ? search.variables : undefined;
  useEffect(() => () => run?.abort.abort(), [run]);

  if (run && search.data) {
    const text = `${plural(search.data.entries.size, "user")} found for ${plural(entries.length, "entry", "entries")}.`;
    const notice = (
      <Step text={text}>
        <Button onClick={search.reset}>Undo lookup</Button>
      </Step>
    );
    return { notice, lookup: search.data };
  }
  if (run && search.isPending) {
    const notice = (
      <Step text={`Looking up ${plural(entries.length, "address", "addresses")}…`}>
        <Button onClick={search.reset}>Stop</Button>
        <progress aria-label="Lookup" value={done || undefined} max={entries.length} />
      </Step>
    );
    return { notice, isPending: true };
  }
  const verdict = check.isError ? "failed" : check.data;
  if (!hasAddresses || verdict === "ids") return { notice: null };
  if (!verdict) {
    const notice = <Step text="These look like email addresses. Checking the list against the known users…" />;
    return { notice, isPending: true };
  }

  const warning = WARNINGS[verdict];
  const start = (): void => search.mutate({ entries, abort: new AbortController() });
  const offer =
    entries.length > LOOKUP_MAX ? (
      `To look up users by email, split the list into parts of up to ${formatNumber(LOOKUP_MAX)} addresses.`
    ) : (
      <Button onClick={start}>Look up users by email</Button>
    );
  const notice = (
    <Step tone="warning" text={warning} error={run && search.error}>
      {offer}
    </Step>
  );
  return { notice, warning };
}

interface StepProps {
  text: string;
  tone?: Tone;
  error?: Error | null;
  children?: ReactNode;
}

function Step({ text, tone, error = null, children }: StepProps): ReactNode {
  return (
    <>
      <Notice tone={tone}>
        <div className="row">
          <span>{text}</span>
          {children}
        </div>
      </Notice>
      <ErrorNotice error={error} />
    </>
  );
}
