import { useQuery } from "@tanstack/react-query";
import { useEffect } from "react";
import { api, bodyOf } from "@/api/client";
import { hasStatus } from "@/api/errors";
import { type Picked, readPicked } from "./picked";

const ROUTE = "/v1/users/{user}/picker";
const POLL_MS = 1000;

/** Identifies one picker. A newer picker of the same user has another window. */
export interface PickerRun {
  user: string;
  window: string;
}

export interface PickerStatus {
  phase: "waiting" | "offered" | "open" | "picked" | "cancelled" | "loadFailed" | "invalid" | "ended";
  picked?: Picked;
}

export const isRunning = ({ phase }: PickerStatus): boolean => ["waiting", "offered", "open"].includes(phase);

export async function startPicker(user: string): Promise<PickerRun> {
  const { window } = await bodyOf(api.POST(ROUTE, { params: { path: { user } } }));
  return { user, window };
}

async function readStatus({ user, window }: PickerRun): Promise<PickerStatus> {
  const picker = await bodyOf(api.GET(ROUTE, { params: { path: { user } } })).catch((error: unknown) => {
    if (!hasStatus(error, 404)) throw error;
    return undefined;
  });
  switch (picker?.window === window && picker.state) {
    case "queued":
      return { phase: "waiting" };
    case "offered":
      return { phase: "offered" };
    case "shown":
    case "in_progress":
      return { phase: "open" };
    case "dismissed":
      return { phase: "cancelled" };
    case "completed": {
      const picked = readPicked(picker?.data);
      if (picked) return { phase: "picked", picked };
      return { phase: Object(picker?.data).error === "load_failed" ? "loadFailed" : "invalid" };
    }
    default:
      return { phase: "ended" };
  }
}

/** Reads the status first, so that a picker from another tab of the console stays open. */
async function withdraw(run: PickerRun): Promise<void> {
  if (isRunning(await readStatus(run))) await api.DELETE(ROUTE, { params: { path: { user: run.user } } });
}

/** Polls a picker until it ends, and withdraws it when the component unmounts. */
export function usePicker(run: PickerRun | undefined): { status: PickerStatus | undefined; error: Error | null } {
  const { data, error } = useQuery({
    queryKey: ["picker", run],
    queryFn: () => run && readStatus(run),
    enabled: ({ state }) => run !== undefined && (!state.data || isRunning(state.data)),
    refetchInterval: POLL_MS,
    refetchIntervalInBackground: true,
    gcTime: 0,
  });
  useEffect(() => {
    if (!run) return;
    // The dialog is gone by then. The author can still cancel the picker in the app.
    return () => void withdraw(run).catch((cause) => console.warn("could not withdraw the picker", cause));
  }, [run]);
  return { status: run && (data ?? { phase: "waiting" }), error };
}
