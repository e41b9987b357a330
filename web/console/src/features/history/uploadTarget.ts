// Finds the campaign that an uploaded file is for. Browsers and file managers rename a file whose name is taken.

import { allCampaignsQuery } from "@/api/campaigns";
import { queryClient } from "@/api/queryClient";
import type { Campaign } from "@/api/types";
import { isEditable } from "./stored";

const COPY = "(?:copy|kopie|copie|copia|cópia|kopia|kopio|kopi|копия|副本|(?:の)?コピー|복사본)";
/** `nps (1)`, `nps(1)`, `nps (another copy)`, `nps - Copy`, `nps copy 2` and `Copy of nps` */
const COPY_MARK = new RegExp(
  ` ?\\(\\d{1,3}\\)$| \\((?:[^()]* )?${COPY}(?: [^()]*)?\\)$|(?: [-–—])?(?: ${COPY}|のコピー)(?: \\d{1,3})?$|^copy (?:\\(\\d+\\) )?of `,
  "iu",
);
/** `nps-2`, `nps 2`, `nps_1` and `nps-copy` can be copies, but are common as IDs too. */
const POSSIBLE_MARK = new RegExp(`[-_ ](?:\\d{1,2}|${COPY})$`, "iu");

export interface UploadTarget {
  /** The ID to propose. */
  id: string;
  /** An editable campaign, if the file's name looks like a copy of its file. */
  original?: string;
  /** An unused ID, for a user who does not want to update `original`. */
  newId: string;
}

function decode(stem: string): string {
  try {
    return decodeURIComponent(stem);
  } catch {
    // A renamed file can have a `%` that starts no escape.
    return stem;
  }
}

/** Returns `name`, followed by what remains after each removal of a mark. */
function stripMarks(name: string, marks: RegExp[]): string[] {
  const shorter = marks.map((mark) => name.replace(mark, "")).find((rest) => rest !== name && rest !== "");
  return shorter ? [name, ...stripMarks(shorter, marks)] : [name];
}

export function chooseTarget(fileName: string, campaigns: Campaign[]): UploadTarget {
  const exact = decode(fileName.replace(/\.json(\.\d+|\.txt)?$/i, ""));
  const isTaken = (id: string): boolean => campaigns.some((campaign) => campaign.id === id);
  const canUpdate = (id: string): boolean =>
    campaigns.some((one) => one.id === id && !one.deleted_at && isEditable(one));
  const likely = stripMarks(exact, [COPY_MARK]);
  const id = likely.find(canUpdate) ?? likely.at(-1) ?? exact;
  const original = stripMarks(exact, [COPY_MARK, POSSIBLE_MARK]).slice(1).find(canUpdate);
  let newId = id;
  for (let suffix = 2; isTaken(newId); suffix += 1) newId = `${id}-${suffix}`;
  // `nps-2.json` is the file of the campaign `nps-2`, if there is one.
  const isOwnFile = canUpdate(id) && id !== original && likely.length === 1;
  return { id, original: isOwnFile ? undefined : original, newId };
}

export async function findTarget(fileName: string): Promise<UploadTarget> {
  const { campaigns } = await queryClient.fetchQuery({ ...allCampaignsQuery, staleTime: 0 });
  return chooseTarget(fileName, campaigns);
}
