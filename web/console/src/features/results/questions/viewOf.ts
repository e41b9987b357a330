import { buttonsView, choicesView } from "./choices";
import { infoView } from "./info";
import { ITEM_VIEW } from "./item";
import type { ResultQuestion } from "./model";
import { ratingView } from "./rating";
import { textView } from "./text";
import type { QuestionView } from "./view";

export function viewOf(question: ResultQuestion): QuestionView {
  switch (question.type) {
    case "rating":
      return ratingView(question);
    case "one":
    case "some":
      return choicesView(question);
    case "buttons":
      return buttonsView(question);
    case "text":
      return textView(question);
    case "info":
      return infoView(question);
    case "item":
      return ITEM_VIEW;
  }
}
