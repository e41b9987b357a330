// Results for apps whose tokens name the user's current account.

import type { ReactNode } from "react";
import { NONE, plural, shorten } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Checkbox } from "@/ui/Field";
import { Card, Loaded } from "@/ui/Page";
import { numberColumn } from "@/ui/Table";
import { filterNameOf, hasComments } from "./comments/fields";
import { ACCOUNT, type Filter } from "./filters/filter";
import { ResponsesLink } from "./filters/ResponsesLink";
import { useUrlState } from "./filters/useUrlState";
import { valueLabel } from "./metrics";
import { useSummary } from "./queries";
import type { Rating } from "./questions/model";
import { currentRatings, scoreFormat } from "./questions/score";
import { countsOf, type Group } from "./questions/view";
import type { ResponseData } from "./ResponseView";

const ACCOUNTS_MAX = 50;
const NAME_LENGTH_MAX = 200;

/** Switches the page's scores and shares between one weight per response and one per account. */
export function AccountSwitch({ isOn }: { isOn: boolean }): ReactNode {
  const [, update] = useUrlState();
  return (
    <>
      <Checkbox
        label="Count each account once"
        hint="A large account then affects scores and shares as much as a small one. A response without an account counts as one."
        value={isOn}
        onChange={(next) => update({ unit: next ? ACCOUNT : "" })}
      />
      {isOn && <p className="print-only">Scores and shares count each account once.</p>}
    </>
  );
}

/** Lists the accounts with the lowest score, if the survey has a rating. */
export function Accounts(data: ResponseData): ReactNode {
  // The node ranks by this question.
  const [rating] = currentRatings(data.questions);
  return rating && <AccountsCard data={data} rating={rating} />;
}

const filterOf = ({ value }: Group): Filter => [ACCOUNT, "is", value ?? ""];

function AccountsCard({ data, rating }: { data: ResponseData; rating: Rating }): ReactNode {
  const { campaign, filters, questions, commentFields } = data;
  const lowest = useSummary(campaign, { ...filters.selection, by: ACCOUNT, sort: "score", top: ACCOUNTS_MAX });
  const { label, format } = scoreFormat(rating);
  const renderName = (group: Group): ReactNode => (
    <ResponsesLink filter={filterOf(group)}>
      <bdi className="result-value">{shorten(valueLabel(group.value, ACCOUNT), NAME_LENGTH_MAX)}</bdi>
    </ResponsesLink>
  );
  const renderComments = (group: Group): ReactNode =>
    hasComments(group, questions, commentFields) && (
      <ResponsesLink filter={[filterNameOf(commentFields), "set", ""]} within={filterOf(group)}>
        Read comments
      </ResponsesLink>
    );
  return (
    <Card title="Accounts" description={`Lowest score first · ${rating.title}`}>
      <Loaded query={lowest}>
        {({ groups, omitted }) => (
          <>
            <div className="result-groups">
              <CardTable<Group>
                label="Accounts with the lowest score"
                columns={[
                  { header: "Account", cell: renderName },
                  numberColumn(
                    label,
                    (group) => countsOf(group, rating).score,
                    (score) => (score == null ? NONE : format(score)),
                  ),
                  numberColumn("Answers", (group) => countsOf(group, rating).count),
                  commentFields.length > 0 && { header: "Comments", cell: renderComments },
                ]}
                rows={groups}
                rowKey={({ value }) => JSON.stringify(value)}
                empty="No selected response has an account."
              />
            </div>
            {omitted ? (
              <p className="muted small">
                Not listed: {plural(omitted, "response")}{" "}
                {groups.length < ACCOUNTS_MAX ? "without an account" : "of other accounts, or without one"}.
              </p>
            ) : null}
          </>
        )}
      </Loaded>
    </Card>
  );
}
