import { createContext } from "react";

/** The original language of the texts, whether the campaign has been offered, and whether this is a variant. */
export const ContentContext = createContext({ original: "en", isLocked: false, isVariant: false });

export const LOCKED_HINT = "This cannot change, because users have received the campaign.";
