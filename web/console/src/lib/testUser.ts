// The author's own user ID in their app, which receives tests and the element picker.

import { STORAGE_PREFIX } from "@/api/session";
import { readStored, writeStored } from "./storage";

const KEY = `${STORAGE_PREFIX}test-user`;

export const readTestUser = (): string => readStored(KEY) ?? "";
export const rememberTestUser = (user: string): boolean => writeStored(KEY, user);
