// Creates personal links, and writes them as CSV for a mail merge.

import { api, bodyOf } from "@/api/client";
import type { Lookup } from "@/features/targeting/list/lookup";
import type { UserList } from "@/features/targeting/list/reader";
import { toCsv } from "@/lib/csv";

const BATCH_SIZE = 10_000;
export const LINK_COLUMN = "survey_link";
export const TOKEN_COLUMN = "survey_token";
/** A phone number or a negative number. `engage campaign links --merge` has the same rule. */
const SIGNED_NUMBER = /^[+-](?=.*\d)(?:[\d \u00a0()./-]|,\d)*$/;

/** Returns each user's token, and the node's warnings. */
export async function createTokens(
  id: string,
  users: string[],
  expires: string,
): Promise<{ tokens: Map<string, string>; warnings: string[] }> {
  const tokens = new Map<string, string>();
  const warnings: string[] = [];
  for (let start = 0; start < users.length; start += BATCH_SIZE) {
    const body = { users: users.slice(start, start + BATCH_SIZE), expires };
    const created = await bodyOf(api.POST("/v1/campaigns/{id}/links", { params: { path: { id } }, body }));
    for (const { user, token } of created.links) tokens.set(user, token);
    warnings.push(...(created.warnings ?? []));
  }
  return { tokens, warnings };
}

/** Returns one row per token. It has the cells of the user's first row in the list, then the link and the token. */
export function toMailMerge(
  list: Pick<UserList, "users" | "rows" | "columns" | "id_column" | "delimiter">,
  tokens: Map<string, string>,
  pageUrl: string,
  lookup?: Lookup,
): string {
  const rowsByEntry = new Map(list.users.map((entry, index) => [entry, list.rows[index] ?? []]));
  // The node calls the IDs of a list without a header `user`, but a mail tool needs to find the addresses.
  const needsEmail = lookup && list.columns[list.id_column] === "user" && !list.columns.includes("email");
  const names = needsEmail ? list.columns.with(list.id_column, "email") : list.columns;
  // The list may be the file of an earlier mailing.
  const kept = [...names.entries()].filter(([, name]) => name !== LINK_COLUMN && name !== TOKEN_COLUMN);
  const table = [
    [...kept.map(([, name]) => name), LINK_COLUMN, TOKEN_COLUMN],
    ...[...tokens].map(([user, token]) => {
      const entry = lookup?.entries.get(user) ?? user;
      const row = (rowsByEntry.get(entry) ?? []).slice();
      row[list.id_column] = entry;
      return [...kept.map(([index]) => row[index] ?? ""), `${pageUrl}#${token}`, token];
    }),
  ];
  // A list with semicolons comes from a spreadsheet that also expects them.
  const delimiter = list.delimiter === ";" ? ";" : ",";
  return `\ufeff${toCsv(table, { delimiter, isSignedNumber })}\r\n`;
}

function isSignedNumber(cell: string, column: number, row: string[]): boolean {
  // A spreadsheet that does not split at commas joins the first cells, up to a semicolon or a line break.
  const canStartFormula = column === 0 && row.some((other) => /[;\r\n]/.test(other));
  return SIGNED_NUMBER.test(cell) && !canStartFormula;
}
