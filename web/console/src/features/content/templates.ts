// STUB
import type { Definition } from "@/api/types";
export interface Template {
  id: string;
  label: string;
  description: string;
  definition: Definition;
}
export const TEMPLATES: Template[] = [];
