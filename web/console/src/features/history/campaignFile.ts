// Campaign files, in the format of `engage campaign export` and `engage campaign apply`.

import { campaignQuery, fetchDefinition } from "@/api/campaigns";
import { queryClient } from "@/api/queryClient";
import type { Definition } from "@/api/types";
import { readTextFile, saveFile } from "@/lib/files";
import { isObject, parseWrittenJson } from "@/lib/json";

const FILE_BYTES_MAX = 1_000_000;
const REPEATED_KEY_FIX = 'Keep only one, or give each test of a condition its own object, as in {"$and": [{…}, {…}]}.';

export function toFileName(id: string): string {
  return `${id.replace(/^\.|[%/\\:*?"<>|]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`)}.json`;
}

/** The file records a pause, so that `engage campaign apply` does not start the campaign on another cluster. */
export async function downloadCampaign(id: string): Promise<void> {
  const { definition } = await fetchDefinition(id);
  // The page may not show a colleague's pause yet.
  const { state } = await queryClient.fetchQuery({ ...campaignQuery(id), staleTime: 0 });
  const content = state === "paused" ? { paused: true, ...definition } : definition;
  saveFile(toFileName(id), new Blob([JSON.stringify(content, null, 2), "\n"], { type: "application/json" }));
}

/** Checks only the outline of the file. Validate the result with a dry run before displaying it. */
export async function readCampaignFile(file: File): Promise<Definition> {
  try {
    const value = parseWrittenJson(await readTextFile(file, FILE_BYTES_MAX), REPEATED_KEY_FIX);
    if (isObject(value) && isObject(value.engagement)) {
      // An upload never launches, pauses, resumes or ends a campaign.
      const { paused, ended, ...definition } = value;
      return definition as Definition;
    }
  } catch (error) {
    throw error instanceof SyntaxError ? new Error(`${file.name} is not valid JSON: ${error.message}`) : error;
  }
  throw new Error(`${file.name} is not a campaign file. Use “Download as file” on a campaign's page to get one.`);
}
