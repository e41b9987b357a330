import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import type { Campaign } from "@/api/types";
import { plural } from "@/lib/format";
import { isSameJson } from "@/lib/json";
import { Button } from "@/ui/Button";
import { Segmented, Select } from "@/ui/Field";
import { OptionalCard } from "@/ui/Optional";
import { Card } from "@/ui/Page";
import { AudienceEstimate } from "./AudienceEstimate";
import { attributesQuery } from "./attributes";
import { CopyRulesDialog } from "./CopyRulesDialog";
import { describeAudience } from "./describe";
import { DEVICE_PRESETS, defaultDevices, findDevicePreset, isForWeb } from "./devices";
import { type TargetingStepProps, toAudienceForm } from "./form";
import { bindFields, CheckedField } from "./inputs";
import { MATCH_NOTHING } from "./rules/condition";
import { RuleBuilder } from "./rules/RuleBuilder";
import { useFollowed } from "./rules/useFollowed";
import { VisitorsCard } from "./VisitorsCard";

interface AudienceStepProps extends TargetingStepProps {
  /** Missing until the first save. */
  campaign?: Campaign;
  /** Saves the campaign and opens `ChangeListDialog`. */
  onAddUsers: () => void;
}

const KINDS = {
  everyone: "Everyone",
  rules: "Users who match rules",
  listed: "A list of users",
  tags: "Login details",
};
const DEVICE_PROPERTIES = [
  { name: "platform", values: ["web", "ios", "android"] },
  { name: "app_version", values: [] },
];

export function AudienceStep({ campaign, onAddUsers, ...step }: AudienceStepProps): ReactNode {
  const { form, onChange, definition } = step;
  const [isCopying, setIsCopying] = useState(false);
  const { data, error } = useQuery(attributesQuery);
  const attributes = data?.attributes ?? [];
  const bind = bindFields(form, onChange);
  const setAudience = bind("audience").onChange;
  const bindAudience = bindFields(form.audience, setAudience, "audience.");
  const followed = useFollowed(definition.audience);
  const { kind } = form.audience;
  const hasRules =
    typeof definition.audience === "object" && !isSameJson(definition.audience, { match: MATCH_NOTHING });
  return (
    <div className="stack">
      <Card title="Users" actions={<Button onClick={() => setIsCopying(true)}>Copy rules…</Button>}>
        <Segmented label="Send to" options={KINDS} {...bindAudience("kind")} />
        {kind === "rules" && (
          <RuleBuilder
            label="Audience rules"
            hint="Rules test the attributes and login details that your app sends. Names and whole values are case-sensitive."
            subject="Attribute"
            suggestions={attributes}
            {...bindAudience("match")}
          />
        )}
        {kind === "tags" && (
          <RuleBuilder
            label="Login rules"
            hint="Your app can add details such as a plan to each user's login. All must match. “Users who match rules” can do the same, and more."
            subject="Detail"
            suggestions={attributes}
            {...bindAudience("tags")}
          />
        )}
        {kind === "listed" && (
          <div className="row">
            <Button onClick={onAddUsers}>Add users</Button>
            <p className="muted">
              The list has {plural(campaign?.totals.listed ?? 0, "user")}. Adding users saves the campaign first.
            </p>
          </div>
        )}
        {error && <p className="muted small">Attributes cannot be suggested: {error.message}.</p>}
        {hasRules && <p className="targeting-sentence">{describeAudience(definition.audience, followed)}.</p>}
        <div className="targeting-short">
          <CheckedField
            type="number"
            label="Percentage of users"
            placeholder="100"
            hint="A random share. Raising it keeps the selected users."
            {...bind("percent")}
          />
        </div>
        {form.percent !== "" && definition.percent === undefined ? (
          <p className="muted">Correct the percentage to see the size of the audience.</p>
        ) : (
          <AudienceEstimate definition={definition} />
        )}
      </Card>
      <VisitorsCard {...step} />
      <DevicesCard {...step} />
      {isCopying && (
        <CopyRulesDialog
          currentId={campaign?.id}
          onCopy={(audience) => setAudience(toAudienceForm(audience))}
          onClose={() => setIsCopying(false)}
        />
      )}
    </div>
  );
}

function DevicesCard({ form, onChange, definition: { engagement } }: TargetingStepProps): ReactNode {
  const bind = bindFields(form.show_on, (show_on) => onChange({ ...form, show_on }));
  const presets = Object.keys(DEVICE_PRESETS).map((label) => [label, label] as const);
  return (
    <OptionalCard title="Devices" isSet={form.show_on.preset !== null}>
      <div className="targeting-short">
        <Select<string>
          label="Show on"
          hint={isForWeb(engagement) && "Tours and checklists work with web pages, so they default to the web."}
          options={[...presets, ["custom", "By platform and app version"]]}
          value={form.show_on.preset ?? findDevicePreset(defaultDevices(engagement)) ?? ""}
          onChange={bind("preset").onChange}
        />
      </div>
      {form.show_on.preset === "custom" && (
        <RuleBuilder
          label="Device rules"
          hint="The platform is web, ios or android. A browser has no app_version unless your app sets one."
          subject="Property"
          suggestions={DEVICE_PROPERTIES}
          {...bind("custom")}
          path="engagement.show_on"
        />
      )}
    </OptionalCard>
  );
}
