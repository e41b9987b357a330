// HTML that the user copies into an app or an email.

import { NODE_URL } from "@/api/client";

const URL_ATTRIBUTE = NODE_URL.pathname === "/" ? "" : ` data-url="${NODE_URL.href.slice(0, -1)}"`;

export const escapeHtml = (text: string): string => text.replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** `identity` is the attribute that gives the script its token. */
export const scriptTag = (identity: string): string =>
  `<script type="module" src="${NODE_URL.href}engage-ui.js"${URL_ATTRIBUTE} ${identity}></script>`;
