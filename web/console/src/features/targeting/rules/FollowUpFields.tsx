import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useContext } from "react";
import { campaignQuery, campaignsQuery } from "@/api/campaigns";
import { answersOf, canRemember, questionsOf } from "@/features/results/questions/model";
import { ProblemsContext, Select } from "@/ui/Field";
import { ErrorNotice } from "@/ui/Notice";
import { bindFields, DurationField } from "../inputs";
import { ANSWERED, COMPARISONS, type FollowUp, isSettled, NO_ANSWER, STATES } from "./followUp";

interface FollowUpProps {
  rule: FollowUp;
  path: string;
  onChange: (rule: FollowUp) => void;
}

const VERBS = [...Object.keys(STATES), ANSWERED].map((verb) => [verb, verb] as const);

/** Adds the current value if it is not an option, for example because its campaign was archived or deleted. */
const including = (value: string, options: [string, string][]): [string, string][] =>
  options.some(([option]) => option === value) ? options : [[value, value || "Choose…"], ...options];

export function FollowUpFields({ rule, path, onChange }: FollowUpProps): ReactNode {
  const { data, error } = useQuery(campaignsQuery);
  const campaigns = (data?.campaigns ?? []).filter(({ deleted_at }) => !deleted_at);
  const problem = useContext(ProblemsContext).find((candidate) => candidate.path === path);
  const bind = bindFields(rule, onChange, `${path}.`);
  return (
    <div className="stack" data-path={path} tabIndex={-1}>
      <div className="fields">
        <Select label="The user" options={VERBS} {...bind("verb")} />
        <Select
          label="Campaign"
          options={including(
            rule.id,
            campaigns.map(({ id, name }) => [id, name ?? id]),
          )}
          value={rule.id}
          onChange={(id) => onChange({ ...rule, ...NO_ANSWER, id })}
        />
        {isSettled(rule.verb) && <DurationField label="Then wait" placeholder="No wait" {...bind("wait")} />}
      </div>
      {rule.verb === ANSWERED && rule.id && <AnswerFields {...{ rule, path, onChange }} />}
      {problem && (
        <p className="text-warning small" role="status">
          {problem.message}
        </p>
      )}
      <ErrorNotice error={error} />
    </div>
  );
}

function AnswerFields({ rule, path, onChange }: FollowUpProps): ReactNode {
  const { data: campaign, error } = useQuery(campaignQuery(rule.id));
  if (!campaign) return <ErrorNotice error={error} />;
  const questions = questionsOf(campaign.engagement?.payload).filter(canRemember);
  if (questions.length === 0 && !rule.question)
    return <p className="muted small">This campaign has no rating, single-choice question or button.</p>;
  const question = questions.find(({ id }) => id === rule.question);
  const bind = bindFields(rule, onChange, `${path}.`);
  return (
    <>
      <div className="fields">
        <Select
          label="Question"
          options={including(
            rule.question,
            questions.map(({ id, title }) => [id, title]),
          )}
          value={rule.question}
          onChange={(id) => onChange({ ...rule, ...NO_ANSWER, question: id })}
        />
        {(question?.type === "rating" || rule.comparison !== "is") && (
          <Select label="With" options={COMPARISONS} {...bind("comparison")} />
        )}
        <Select label="Answer" options={including(rule.answer, answersOf(question))} {...bind("answer")} />
      </div>
      {rule.question && !campaign.archived_at && !campaign.remember?.includes(rule.question) && (
        <p className="text-warning small">
          That campaign does not remember this answer. Edit it, and select the question under Follow-ups. Only later
          answers will match.
        </p>
      )}
    </>
  );
}
