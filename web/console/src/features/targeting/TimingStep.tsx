import { type ReactNode, useState } from "react";
import { ALL_PAGES, describePlacement } from "@/features/content/describe";
import { humanize } from "@/lib/format";
import { Checkbox, type Problem, Segmented, Select, TextField } from "@/ui/Field";
import { OptionalCard } from "@/ui/Optional";
import { Card } from "@/ui/Page";
import { describeTrigger, isUserPaced, QUOTAS } from "./describe";
import { EventField } from "./events";
import { buildTrigger, REPEAT_PRESETS, type TargetingStepProps, withTriggerKind } from "./form";
import { bindFields, CheckedField, DurationField } from "./inputs";
import { OpeningCard } from "./OpeningCard";
import { EventProperties } from "./RecordCard";
import { RuleBuilder } from "./rules/RuleBuilder";
import { splitDuration } from "./values";

const hasAmount = (duration: string): boolean => splitDuration(duration).amount !== "";

export function TimingStep({ id, ...step }: TargetingStepProps & { id: string }): ReactNode {
  const { form, onChange } = step;
  const bind = bindFields(form, onChange);
  const bindQuota = bindFields(form.stop_after, bind("stop_after").onChange, "stop_after.");
  const { window, snooze } = step.definition.engagement;
  const [startsWithFrequency] = useState(Boolean(window || snooze || form.ignore_cap));
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
  return (
    <div className="stack">
      <OpeningCard id={id} {...step} />
      {(form.automatic !== false || form.trigger.kind === "event") && <TriggerCard {...step} />}
      <OptionalCard
        title="Schedule"
        isSet={form.starts_at || form.ends_at}
        description={`Times are in your time zone, ${zone}.`}
      >
        <div className="fields">
          <CheckedField
            type="datetime-local"
            label="Start"
            hint="Leave empty to start at launch."
            {...bind("starts_at")}
          />
          <CheckedField type="datetime-local" label="End" hint="Leave empty to keep it running." {...bind("ends_at")} />
        </div>
      </OptionalCard>
      {(!isUserPaced(step.definition) || startsWithFrequency) && <FrequencyCard {...step} />}
      <OptionalCard
        title="Quota"
        isSet={Object.values(form.stop_after).some(Boolean)}
        description="Stop at any of these numbers of users. Users who already have it can finish."
      >
        <div className="fields">
          {QUOTAS.map((key) => (
            <CheckedField key={key} type="number" label={humanize(key)} placeholder="No limit" {...bindQuota(key)} />
          ))}
        </div>
      </OptionalCard>
      <AdvancedSettings {...step} />
    </div>
  );
}

function TriggerCard({ form, onChange, definition }: TargetingStepProps): ReactNode {
  const { Pages: pages } = describePlacement(definition.engagement.payload);
  const bind = bindFields(form.trigger, (trigger) => onChange({ ...form, trigger }), "trigger.");
  const problems: Problem[] = [];
  const trigger = buildTrigger(form.trigger, null, problems);
  return (
    <Card title="Trigger">
      <Segmented
        label="Show it"
        options={{ none: "Immediately", event: "After an event" }}
        {...bind("kind")}
        onChange={(kind) => onChange(withTriggerKind(form, kind))}
      />
      {trigger ? (
        <>
          <div className="fields">
            <EventField label="Event" hint="The name that your app tracks, such as checkout." {...bind("event")} />
            <CheckedField
              type="number"
              label="Number of events"
              placeholder="1"
              hint="Counted per user while the campaign runs."
              {...bind("count")}
            />
          </div>
          <div className="fields">
            <DurationField label="Delay" placeholder="None" hint="The wait after the last event." {...bind("delay")} />
            <DurationField
              label="Expires after"
              placeholder="1 hour"
              hint="If not shown by then, it waits for the next event. If this is empty, an event from your backend waits 7 days for a user who is offline."
              {...bind("expires")}
            />
          </div>
          <RuleBuilder
            label="Event rules"
            hint="Add rules to count only the events that have certain properties."
            subject="Property"
            {...bind("match")}
          />
          {problems.length === 0 && <p className="targeting-sentence">Shown {describeTrigger(trigger)}.</p>}
          <EventProperties {...{ form, onChange, definition }} />
        </>
      ) : (
        <p className="muted">Shown without waiting for an event.</p>
      )}
      {pages && pages !== ALL_PAGES && <p className="muted">{pages}. You can change that under Content.</p>}
    </Card>
  );
}

function FrequencyCard({ form, onChange }: TargetingStepProps): ReactNode {
  const bind = bindFields(form, onChange, "engagement.");
  const { path, onChange: setWindow } = bind("window");
  const bindWindow = bindFields(form.window, setWindow);
  const isCustom = form.window.preset === "custom";
  return (
    <OptionalCard
      title="Frequency"
      isSet={form.window.preset !== "forever" || hasAmount(form.snooze) || form.ignore_cap}
    >
      <div className="fields">
        <Select
          label="Repeat"
          hint={form.window.preset !== "forever" && "Counted from when each user completes or dismisses it."}
          options={REPEAT_PRESETS}
          {...bindWindow("preset")}
          path={isCustom ? undefined : path}
        />
        {isCustom && <DurationField label="Repeat every" {...bindWindow("custom")} path={path} />}
        <DurationField
          label="Snooze for"
          placeholder="No snooze"
          hint="Show it again this long after a user dismisses it."
          {...bind("snooze")}
        />
      </div>
      <Checkbox
        label="Ignore the global cap"
        hint="For urgent notices. The cap in Team settings then neither delays this campaign nor counts it."
        value={form.ignore_cap ?? false}
        onChange={(isOn) => onChange({ ...form, ignore_cap: isOn || undefined })}
      />
    </OptionalCard>
  );
}

function AdvancedSettings({ form, onChange }: TargetingStepProps): ReactNode {
  const bind = bindFields(form, onChange, "engagement.");
  const isSet = form.priority || form.group || hasAmount(form.spacing) || hasAmount(form.unseen_after);
  return (
    <OptionalCard title="Advanced settings" isSet={isSet}>
      <div className="fields">
        <TextField label="Group" hint="A user sees one campaign of a group at a time." {...bind("group")} />
        <DurationField label="Spacing" hint="The minimum gap within the group." {...bind("spacing")} />
      </div>
      <div className="fields">
        <CheckedField
          type="number"
          label="Priority"
          placeholder="0"
          hint="Higher is shown first."
          {...bind("priority")}
        />
        <DurationField
          label="Report as unseen after"
          hint="Tells your other tools, so that they can send an email or push."
          {...bind("unseen_after")}
        />
      </div>
    </OptionalCard>
  );
}
