/**
 * Replaces `import-picker.ts` in `engage-ui.js`. It is a separate module because bundlers reject or warn about an
 * import of a computed URL, so the npm entry must not contain one.
 */

/** `scripts/bundles.mjs` declares it. `url` is the URL of `engage-ui.js`. */
declare const engageUi: { url: string };

export const importPicker = (): Promise<typeof import("../picker/index.ts")> =>
  import(new URL("./engage-picker.js", engageUi.url).href);
