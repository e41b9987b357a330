import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import type { Bar } from "./Bars";
import type { Summary } from "./queries";
import { numberedTitle, own, type ResultQuestion, stopTitlesOf } from "./questions/model";
import { countsOf, sum } from "./questions/view";

function describeCounts(counts: Record<string, number>): string {
  const parts = Object.entries(counts).filter(([, count]) => count > 0);
  return parts.map(([text, count]) => `${formatNumber(count)} ${text}`).join(" · ");
}

/** Counts the stored responses that answer or skip each question of a survey. */
export function questionBars(questions: ResultQuestion[], summary: Summary, isFiltered: boolean): Bar[] {
  const rows = questions.map((question) => {
    const { count, invalid } = countsOf(summary.groups[0], question);
    const { skipped = 0, left = 0, open = 0 } = own(summary.progress, question.key) ?? {};
    return { question, count: count + invalid + skipped, skipped, left, open };
  });
  return rows.flatMap(({ question, count, skipped, left, open }, index) => {
    if (question.type === "info" && question.isHeading) return [];
    const page = rows.filter((row) => !row.question.isExtra && row.question.page === question.page);
    // Users answer a page's questions in any order, so its last row counts those who stopped anywhere on it.
    if (page.length > 1 && !question.isExtra) {
      const stops = page.at(-1)?.question === question ? page : [];
      const note = describeCounts({
        skipped: question.type === "info" ? 0 : skipped,
        "left on this page": sum(stops.map((row) => row.left)),
        "still on this page": sum(stops.map((row) => row.open)),
      });
      return { label: numberedTitle(question), count, note };
    }
    const isFirst = question.position === 0;
    const asked = count + left + open;
    const note = describeCounts({
      // This explains a row that does not continue the previous one, because of a branch or an edit.
      asked: isFirst || asked === rows[index - 1]?.count ? 0 : asked,
      // Passing an info page without a click is stored as a skip.
      skipped: question.type === "info" ? 0 : skipped,
      // Users who stopped at the first question have no response that a filter could select.
      ...(isFirst
        ? !isFiltered && { "left without answering": left, "yet to answer": open }
        : { "left here": left, "still open": open }),
    });
    return { label: numberedTitle(question), count, note };
  });
}

/** Returns the ticks of each item of a checklist. Users can tick them in any order, so a later bar may be longer. */
export function itemBars(items: ResultQuestion[], { groups: [group] }: Summary): Bar[] {
  return items.map((item) => ({
    label: numberedTitle(item),
    count: countsOf(group, item).count,
    filter: [`answer.${item.key}`, "set", ""],
  }));
}

/** Counts the deliveries that finished each step of a tour or a custom view. */
export function stepBars({ totals, engagement }: Campaign): Bar[] {
  const titles = stopTitlesOf(engagement?.payload);
  const { missing } = totals;
  if (totals.steps.length <= 1 && !missing[0]) return [];
  return totals.steps.map((count, index) => ({
    label: titles[index] ? `${index + 1}. ${titles[index]}` : `Step ${index + 1}`,
    count,
    note: describeCounts({ "never found the target": missing[index] ?? 0 }),
  }));
}
