import { createContext } from "react";

/** The original language of the texts, and whether the campaign has been offered. */
export const ContentContext = createContext({ original: "en", isLocked: false });
