import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo, useState } from "react";
import type { Campaign } from "@/api/types";
import { SNAPSHOT } from "@/features/history/stored";
import { describeDuration, toMs } from "@/features/targeting/values";
import { formatNumber, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Checkbox, TextField } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { findRespondents } from "./respondents";

/** Returns the fields that limit a list to those who have not answered, and the remaining users once they are known. */
export function useReminder({ id, engagement }: Campaign, listed: string[]): { fields: ReactNode; users: string[] } {
  const [isOn, setIsOn] = useState(false);
  const [includesPartial, setIncludesPartial] = useState(false);
  const [day, setDay] = useState("");
  const interval = engagement?.window === "forever" ? undefined : engagement?.window;
  function startMs(): number {
    if (day) return Math.max(0, Date.parse(`${day}T00:00`));
    return interval ? Date.now() - toMs(interval) : 0;
  }
  const { data, error, isFetching, refetch } = useQuery({
    ...SNAPSHOT,
    // `isOn` is part of the key, so that selecting the option again reads the newest answers.
    queryKey: ["respondents", id, isOn, day, interval],
    queryFn: ({ signal }) => findRespondents(id, startMs(), signal),
    enabled: isOn,
  });
  const users = useMemo(() => {
    if (!isOn) return listed;
    if (!data) return [];
    return listed.filter((user) => !data.completed.has(user) && (includesPartial || !data.started.has(user)));
  }, [isOn, listed, data, includesPartial]);
  const period = interval ? `the answers of the last ${describeDuration(interval)}` : "all answers";
  const fields = (
    <>
      <Checkbox label="Only users who have not answered" hint="For a reminder." value={isOn} onChange={setIsOn} />
      {isOn && (
        <>
          <Checkbox label="Include users who stopped partway" value={includesPartial} onChange={setIncludesPartial} />
          <div className="targeting-short">
            <TextField
              type="date"
              max="9999-12-31"
              label="Count answers from"
              hint={`If you asked finished users again, enter that day. Otherwise, ${period} count.`}
              value={day}
              onChange={setDay}
            />
          </div>
          {isFetching && <Notice>Checking who has answered…</Notice>}
          <ErrorNotice error={error} />
          {error && <Button onClick={() => refetch()}>Try again</Button>}
          {data && listed.length > 0 && (
            <Notice>
              Left out because they have answered: {formatNumber(listed.length - users.length)} of{" "}
              {plural(listed.length, "user")}.
            </Notice>
          )}
        </>
      )}
    </>
  );
  return { fields, users };
}
