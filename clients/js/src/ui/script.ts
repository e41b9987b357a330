/**
 * The entry of `engage-ui.js`, which runs as a module or as a classic script. `scripts/bundles.mjs` declares
 * `engageUi`, and adds the exports and the start call.
 */
import { preview } from "./preview.ts";
import { show } from "./show.ts";
import { start } from "./start.ts";
import { startScript } from "./tag.ts";
// The bundle has its modules in the order of these imports, and compresses best with the client after the views.
import { connect, fetchToken } from "../index.ts";

declare const engageUi: object;

Object.assign(engageUi, { connect, fetchToken, preview, show, start, startScript });
