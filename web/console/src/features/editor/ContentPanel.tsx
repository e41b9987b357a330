import type { ReactNode } from "react";
import { ContentStep } from "@/features/content/ContentStep";
import { type ContentForm, parseContent, toContentForm } from "@/features/content/form";
import { contentOf } from "@/features/experiments/form";
import { Checkbox, Segmented } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { OptionalCard } from "@/ui/Optional";
import type { EditorState } from "./useEditor";
import { optionsOf, REMEMBER_MAX, type UserDataForm } from "./userData";

/** Edits the main content or that of the selected variant. */
export function ContentPanel({ editor }: { editor: EditorState }): ReactNode {
  const { steps, edit, isLocked } = editor;
  const { engagement } = editor.definition;
  const { content, experiment } = editor.work.form;
  const { variants } = experiment;
  const variant = variants[steps.variant];
  const shipped = variants.find(({ id }) => id === editor.campaign?.winner);
  const shippedContent = shipped?.shows === "own" ? shipped : undefined;
  const tabs = variants.flatMap(({ id, shows }, index) =>
    shows === "own" ? [[String(index), `Variant ${id}`] as const] : [],
  );
  function change(form: ContentForm): void {
    const edited = { form, main: parseContent(content).payload ?? variant?.edited?.main };
    if (variant)
      edit({ experiment: { ...experiment, variants: variants.with(steps.variant, { ...variant, edited }) } });
    else edit({ content: form });
  }
  return (
    <>
      {tabs.length > 0 && (
        <div className="card stack">
          <Segmented<string>
            label="Content to edit"
            options={[["-1", "Main content"], ...tabs]}
            value={String(steps.variant)}
            onChange={(index) => steps.selectVariant(Number(index))}
          />
          {shipped && variant === shippedContent && (
            <Notice>Variant {shipped.id} was shipped, so new users get this content.</Notice>
          )}
          {shipped && variant !== shippedContent && (
            <Notice tone="warning">
              Variant {shipped.id} was shipped. To change the wording that new users get, edit{" "}
              {shippedContent ? "that variant" : "the main content"}.
            </Notice>
          )}
          {typeof content !== "string" && (
            <p className="muted small">
              A variant follows the main content, except for the fields that you change in it. Add or remove steps,
              choices and buttons in the main content.
            </p>
          )}
        </div>
      )}
      <ContentStep
        key={steps.variant}
        form={variant ? contentOf(variant, content) : content}
        lockedSteps={isLocked ? toContentForm(engagement).steps : undefined}
        isVariant={variant !== undefined}
        onChange={change}
      >
        <UserDataCards editor={editor} />
      </ContentStep>
    </>
  );
}

function UserDataCards({ editor: { work, definition, edit } }: { editor: EditorState }): ReactNode {
  const { content, userData } = work.form;
  const options = optionsOf(definition, content);
  const remembered = definition.remember ?? [];
  function checkboxes(setting: keyof UserDataForm, verb: string, max = Infinity): ReactNode {
    const names = definition[setting] ?? [];
    return options[setting].map(({ key, name, label }) => (
      <div key={key} data-path={setting} tabIndex={-1}>
        <Checkbox
          label={`${verb} “${label}”`}
          value={names.includes(name)}
          disabled={names.length >= max && !names.includes(name)}
          onChange={(isOn) => edit({ userData: { ...userData, [setting]: { ...userData[setting], [key]: isOn } } })}
        />
      </div>
    ));
  }
  return (
    <>
      <OptionalCard
        title="Personalisation"
        isSet={options.personalize.length > 0}
        description="Type {{first_name|there}} in a text to show that attribute, or “there” if the user does not have it. If an event triggers the campaign, {{$event.amount}} shows its property “amount”."
      >
        {checkboxes("personalize", "Fill in")}
      </OptionalCard>
      {options.remember.length > 0 && (
        <OptionalCard
          title="Follow-ups"
          isSet={options.remember.some(({ name, isDefault }) => isDefault !== remembered.includes(name))}
          description={`Other campaigns can select users by up to ${REMEMBER_MAX} remembered answers.`}
        >
          {checkboxes("remember", "Remember", REMEMBER_MAX)}
        </OptionalCard>
      )}
    </>
  );
}
