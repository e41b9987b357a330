import { createContext } from "react";

/** The original language of the texts, and whether the campaign has been offered. */
export const ContentContext = createContext({ original: "en", isLocked: false });

export const LOCKED_HINT = "This cannot change, because users have received the campaign.";
