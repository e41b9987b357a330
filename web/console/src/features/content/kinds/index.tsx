// The dispatch to each kind's module.

import type { ReactElement } from "react";
import type { Binding } from "../binding";
import type { Inspection } from "../checks";
import { CHECKLIST, type Payload } from "../payload";
import type { SettleOn } from "../settling";
import { ChecklistFields, inspectChecklist } from "./checklist";
import { inspectMessage, MessageFields } from "./message";
import { inspectSurvey, SurveyFields } from "./survey";
import { inspectTour, TourFields } from "./tour";

export function inspectView({ value, ...binding }: Binding<Payload>): Inspection {
  switch (value.kind) {
    case "survey":
      return inspectSurvey({ ...binding, value });
    case "tour":
      return inspectTour({ ...binding, value });
    case CHECKLIST:
      return inspectChecklist({ ...binding, value });
    case "banner":
    case "toast":
    case "modal":
      return inspectMessage({ ...binding, value });
  }
}

export function ViewFields(props: Binding<Payload> & { settleOn: Binding<SettleOn | undefined> }): ReactElement {
  const { value, settleOn, ...binding } = props;
  switch (value.kind) {
    case "survey":
      return <SurveyFields {...binding} value={value} />;
    case "tour":
      return <TourFields {...binding} value={value} />;
    case CHECKLIST:
      return <ChecklistFields {...binding} value={value} />;
    case "banner":
    case "toast":
    case "modal":
      return <MessageFields {...binding} value={value} settleOn={settleOn} />;
  }
}
