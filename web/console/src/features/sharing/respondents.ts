// Finds the users who have answered a survey.

import { fetchResponses } from "@/api/campaigns";
import { api, bodyOf } from "@/api/client";

const PAGE_SIZE_MAX = 100;

export interface Respondents {
  /** The users with a response, which may be partial. */
  started: Set<string>;
  completed: Set<string>;
}

/** Returns the users who have answered since `from`, in Unix milliseconds. */
export async function findRespondents(id: string, from: number, signal: AbortSignal): Promise<Respondents> {
  const [{ lines }, completed] = await Promise.all([
    fetchResponses(id, { from }, signal),
    findCompleted(id, from, signal),
  ]);
  const started = new Set<string>();
  for (const { user, state } of lines) {
    started.add(user);
    if (state === "completed") completed.add(user);
  }
  return { started, completed };
}

/** Unlike the responses, a user's history includes completions under a merged ID, and those whose response is deleted. */
async function findCompleted(id: string, from: number, signal: AbortSignal): Promise<Set<string>> {
  const match = { state: "completed", at: { $gte: new Date(from).toISOString() } };
  const audience = { match: { $campaign: { id, match } } };
  const completed = new Set<string>();
  let after: string | null | undefined;
  do {
    const body = { audience, after, limit: PAGE_SIZE_MAX };
    const page = await bodyOf(api.POST("/v1/audiences/users", { body, signal }));
    for (const user of page.users) completed.add(user);
    after = page.next;
  } while (after);
  return completed;
}
