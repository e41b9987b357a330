import { api, bodyOf } from "@/api/client";
import { hasStatus, isTransient } from "@/api/errors";

const BATCH_SIZE = 10_000;
const ATTEMPTS_MAX = 5;

export interface Progress {
  listed: number;
  duplicate: number;
  failed: { user: string; reason: string }[];
}

/** Adds users in batches, and yields the totals after each request. Adding a user twice is harmless. */
export async function* addUsers(id: string, users: string[], signal: AbortSignal): AsyncGenerator<Progress> {
  const progress: Progress = { listed: 0, duplicate: 0, failed: [] };
  for (let start = 0; start < users.length; start += BATCH_SIZE) {
    let pending = users.slice(start, start + BATCH_SIZE);
    for (let attempt = 1; pending.length > 0; attempt += 1) {
      if (attempt > 1) await new Promise((resolve) => setTimeout(resolve, 250 * 2 ** attempt));
      signal.throwIfAborted();
      const canRetry = attempt < ATTEMPTS_MAX;
      try {
        pending = await sendBatch(id, pending, progress, canRetry);
      } catch (error) {
        if (!canRetry || !(isTransient(error) || hasStatus(error, 429))) throw error;
      }
      yield { ...progress };
    }
  }
}

/** Adds the results to `progress`, and returns the users to retry. */
async function sendBatch(id: string, users: string[], progress: Progress, canRetry: boolean): Promise<string[]> {
  const { results } = await bodyOf(api.POST("/v1/campaigns/{id}/users", { params: { path: { id } }, body: { users } }));
  const retries: string[] = [];
  for (const [index, user] of users.entries()) {
    const result = results[index];
    if (result && result.status !== "error") progress[result.status] += 1;
    else if (canRetry && result?.retry_after != null) retries.push(user);
    else progress.failed.push({ user, reason: result?.detail ?? "the node returned no result" });
  }
  return retries;
}
