// Writes a rating for an email. Mail programs support only tables and inline styles reliably.

import type { Rating } from "@/features/results/questions/model";
import { escapeHtml } from "@/lib/snippets";

const FONT = "font-family:Arial,sans-serif";
const LINK_STYLE = `display:block;padding:12px 0;color:#1a1c22;text-decoration:none;font-size:15px;${FONT}`;

/** `mergeField` is the mail tool's placeholder for the token. It is not escaped, because that tool must recognize it. */
export function ratingHtml({ title, scale: [from, to], ends }: Rating, pageUrl: string, mergeField: string): string {
  const count = to - from + 1;
  const half = Math.ceil(count / 2);
  const cells = Array.from({ length: count }, (_, index) => {
    const href = `${escapeHtml(pageUrl)}?answer=${from + index}#${mergeField}`;
    const link = `<a href="${href}" style="${LINK_STYLE}">${from + index}</a>`;
    return `<td align="center" width="${Math.floor(100 / count)}%" bgcolor="#ffffff" style="border:1px solid #868c9c">${link}</td>`;
  });
  const label = (text: string, span: number, align: string): string =>
    `<td colspan="${span}" align="${align}" style="padding-top:6px;font-size:13px;${FONT}">${escapeHtml(text)}</td>`;
  return [
    `<p style="font-size:17px;font-weight:bold;${FONT}">${escapeHtml(title)}</p>`,
    '<table role="presentation" width="100%" cellpadding="0" cellspacing="2" style="max-width:480px">',
    "<tr>",
    ...cells,
    "</tr>",
    ...(ends.some(Boolean) ? [`<tr>${label(ends[0], half, "left")}${label(ends[1], count - half, "right")}</tr>`] : []),
    "</table>",
  ].join("\n");
}
