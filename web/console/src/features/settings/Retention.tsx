import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCaller } from "@/api/caller";
import { api, bodyOf } from "@/api/client";
import { SNAPSHOT } from "@/features/history/stored";
import { bindFields, DurationField } from "@/features/targeting/inputs";
import { describeDuration } from "@/features/targeting/values";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { describeRetention, type SettingsForm } from "./form";

type Retention = SettingsForm["keep_responses"];

export function RetentionCard({
  value,
  onChange,
}: {
  value: Retention;
  onChange: (value: Retention) => void;
}): ReactNode {
  const { isAdmin } = useCaller();
  const bind = bindFields(value, onChange, "keep_responses.");
  return (
    <Card title="Retention" description="Limits how long the responses of all campaigns are kept.">
      {isAdmin ? (
        <Checkbox label="Delete old responses automatically" {...bind("isOn")} />
      ) : (
        <p>Responses are kept {describeRetention(value.isOn ? value.period : null)}. Only an admin can change this.</p>
      )}
      {isAdmin && value.isOn && (
        <div className="fields">
          <DurationField label="Keep responses for" hint="Counted from a response's last answer." {...bind("period")} />
        </div>
      )}
    </Card>
  );
}

/** Shows how many responses a period would delete now. It cannot be confirmed before that number is known. */
export function RetentionDialog(props: { period: string; onConfirm: () => void; onClose: () => void }): ReactNode {
  const { period, onConfirm, onClose } = props;
  const params = { query: { keep_responses: period } };
  const expiring = useQuery({
    ...SNAPSHOT,
    queryKey: ["expiring", period],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/settings/expiring", { params, signal })),
  });
  const action = { label: "Save and delete", run: onConfirm, isDangerous: true, isDisabled: !expiring.data };
  return (
    <Dialog title={`Delete responses after ${describeDuration(period)}?`} onClose={onClose} action={action}>
      <Loaded query={expiring}>
        {({ responses }) => (
          <Notice tone={responses > 0 ? "warning" : "info"}>
            <strong>{plural(responses, "response")} will be deleted now.</strong> The others follow when they reach that
            age.
          </Notice>
        )}
      </Loaded>
      <p>
        Their answers are removed from scores and downloads, in archived campaigns too. Totals and backups stay.{" "}
        <strong>This is permanent.</strong>
      </p>
    </Dialog>
  );
}
