/** How long input must stay the same before it starts a request or a preview. */
export const TYPING_PAUSE_MS = 300;
