import { createContext } from "react";

export const ContentContext = createContext({
  /** The original language of the texts. */
  original: "en",
  /** Whether the campaign has been offered. */
  isLocked: false,
  minSteps: 1,
  isVariant: false,
});

export const LOCKED_HINT = "This cannot change, because users have received the campaign.";
