import { type ReactNode, useContext } from "react";
import { plural } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Optional } from "@/ui/Optional";
import { Card } from "@/ui/Page";
import { at, type Binding, itemsOf } from "../binding";
import type { Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { DisplayCard } from "../fields/DisplayCard";
import { FlagInput, TextInput } from "../fields/inputs";
import { StepList } from "../fields/StepList";
import type { Question, Survey } from "../payload";
import { inspectQuestion, newQuestion, QuestionFields, TYPE_LABELS } from "../questions";
import { repairPages } from "../questions/branches";
import { copyQuestion } from "../questions/copies";
import { optionalText, type TextEntry, withPrefix } from "../texts";

const ADD_BUTTONS = Object.fromEntries(
  Object.entries(TYPE_LABELS).map(([type, label]) => [label, () => newQuestion(type as Question["type"])]),
);

const surveyTexts = (survey: Binding<Survey>): [TextEntry, TextEntry, TextEntry] => [
  optionalText("Heading", "title", at(survey, "title")),
  optionalText("Introduction", "body", at(survey, "text")),
  optionalText("Thank-you message", "body", at(survey, "thanks")),
];

export function inspectSurvey(survey: Binding<Survey>): Inspection {
  const [heading, introduction, thanks] = surveyTexts(survey);
  const list = at(survey, "questions");
  const questions = itemsOf(list).map((question, index) => inspectQuestion(question, list.value.slice(index + 1)));
  const texts = questions.flatMap((question, index) => withPrefix(`Question ${index + 1}`, question.texts));
  return { texts: [heading, introduction, ...texts, thanks], problems: questions.flatMap(({ problems }) => problems) };
}

function describe(question: Question): string {
  const type = (question.type === "rating" && question.score?.toUpperCase()) || TYPE_LABELS[question.type];
  const rules = question.next?.length && plural(question.next.length, "branching rule");
  return [type, question.optional && "optional", question.same_page && "same page", rules].filter(Boolean).join(" · ");
}

export function SurveyFields(survey: Binding<Survey>): ReactNode {
  const { isLocked, minSteps, isVariant } = useContext(ContentContext);
  const [heading, introduction, thanks] = surveyTexts(survey);
  const questions = at(survey, "questions");
  return (
    <>
      <Card title="Questions">
        {isLocked && !isVariant && (
          <Notice>
            You can add questions at the end. Nobody who has finished the survey is asked again. Users may be partway
            through, so it keeps its order and at least {plural(minSteps, "question")}.
          </Notice>
        )}
        <StepList
          list={{ ...questions, set: (list) => questions.set(repairPages(list)) }}
          noun="question"
          add={ADD_BUTTONS}
          copy={(question) => copyQuestion(question, questions.value, isLocked)}
          describe={describe}
        >
          {(question) => <QuestionFields key={question.value.id} question={question} all={survey.value.questions} />}
        </StepList>
        <TextInput entry={thanks} />
        <Optional title="Heading and introduction" isSet={heading.value || introduction.value}>
          <TextInput entry={heading} />
          <TextInput entry={introduction} />
        </Optional>
      </Card>
      <DisplayCard view={survey} slot={at(survey, "slot")}>
        <FlagInput
          label="Record the page"
          hint="Each response then has the path of the page where it was given."
          {...at(survey, "record_page")}
        />
      </DisplayCard>
    </>
  );
}
