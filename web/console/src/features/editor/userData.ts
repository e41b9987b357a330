// The settings `remember` and `personalize`. Their options and defaults follow from the content.

import type { Definition } from "@/api/types";
import { patch } from "@/features/content/binding";
import { type ContentForm, parseContent } from "@/features/content/form";
import { asBuiltIn } from "@/features/content/payload";
import { placeholdersIn } from "@/features/content/personalize";
import { canRemember, own, questionsOf } from "@/features/results/questions/model";
import { recordedLabel } from "@/features/targeting/form";

export const REMEMBER_MAX = 4;

/** The checkboxes that do not follow their default, by key. */
export type UserDataForm = Record<"remember" | "personalize", Record<string, boolean>>;

export interface UserDataOption {
  /** Unlike the ID of a new question, the key does not change with its title. */
  key: string;
  name: string;
  label: string;
  isDefault: boolean;
}

export function optionsOf(definition: Definition, content: ContentForm): Record<keyof UserDataForm, UserDataOption[]> {
  const { payload, settle_on } = definition.engagement;
  const typed = questionsOf(parseContent(content).payload);
  const isBuiltIn = asBuiltIn(payload) !== null;
  const questions = questionsOf(payload)
    .filter(canRemember)
    .map((question) => ({
      key: typed[question.position]?.id ?? question.id,
      name: question.id,
      label: question.title || "New question",
      isDefault:
        question.type === "rating" ? Boolean(question.score) : question.type === "buttons" && settle_on !== "shown",
    }));
  // An app that renders its own payload may use braces for its own templates.
  const toOption = (name: string): UserDataOption => ({
    key: name,
    name,
    label: recordedLabel(name),
    isDefault: isBuiltIn,
  });
  const names = new Set([...placeholdersIn([payload, definition.variants]), ...(definition.personalize ?? [])]);
  return {
    remember: isBuiltIn ? questions : (definition.remember ?? []).map(toOption),
    personalize: [...names].filter(Boolean).map(toOption),
  };
}

/** Keeps the settings of the existing content, so that defaults apply only to what the user adds. */
export function toUserDataForm(definition: Definition, content: ContentForm): UserDataForm {
  const options = optionsOf(definition, content);
  const read = (setting: keyof UserDataForm): Record<string, boolean> =>
    Object.fromEntries(options[setting].map(({ key, name }) => [key, definition[setting]?.includes(name) ?? false]));
  return { remember: read("remember"), personalize: read("personalize") };
}

export function applyUserData(form: UserDataForm, content: ContentForm, base: Definition): Definition {
  const options = optionsOf(base, content);
  function build(setting: keyof UserDataForm, max: number): string[] | undefined {
    const chosen = options[setting].filter(({ key }) => own(form[setting], key));
    const defaults = options[setting].filter(({ key, isDefault }) => isDefault && !Object.hasOwn(form[setting], key));
    const names = [...chosen, ...defaults].slice(0, max).map(({ name }) => name);
    const kept = (base[setting] ?? []).filter((name) => names.includes(name));
    return names.length > 0 ? [...new Set([...kept, ...names])] : undefined;
  }
  return patch(base, { remember: build("remember", REMEMBER_MAX), personalize: build("personalize", Infinity) });
}
