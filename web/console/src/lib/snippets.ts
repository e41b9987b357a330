// HTML that the user copies into an app or an email.

import { NODE_URL } from "@/api/client";

export const escapeHtml = (text: string): string => text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** `identity` is the attribute that gives the script its token. Without `publicUrl`, the tag has the console's node. */
export function scriptTag(identity: string, publicUrl: string | null | undefined): string {
  const url = (publicUrl ?? NODE_URL.href).replace(/\/+$/, "");
  const urlAttribute = new URL(url).pathname === "/" ? "" : ` data-url="${url}"`;
  return `<script type="module" src="${url}/engage-ui.js"${urlAttribute} ${identity}></script>`;
}
