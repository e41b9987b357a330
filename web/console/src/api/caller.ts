import { createContext, useContext } from "react";
import type { Schemas } from "./types";

export const CallerContext = createContext<Schemas["KeyInfo"]>({ name: "", role: "read" });

/** Returns the name and permissions of the person or API key that is logged in. */
export function useCaller(): Schemas["KeyInfo"] & { isAdmin: boolean; canEdit: boolean } {
  const caller = useContext(CallerContext);
  return { ...caller, isAdmin: caller.role === "admin", canEdit: caller.role === "admin" || caller.role === "editor" };
}
