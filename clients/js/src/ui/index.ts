/**
 * The entry `@engage/client/ui`: views that are ready to show. As a script of a page, with `data-token-url` or `data-token`, it also starts them.
 */
import { startTag } from "./tag.ts";

export { fetchToken } from "../users/fetch-token.ts";
export { connect } from "../index.ts";
export { preview, type PreviewOptions } from "./preview.ts";
export { show, type ShowOptions } from "./show.ts";
export { type EngageHandle, start, type StartOptions } from "./start.ts";

startTag(import.meta.url);
