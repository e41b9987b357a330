import "./content.css";
import { useQuery } from "@tanstack/react-query";
import { RotateCcw } from "lucide-react";
import { type ReactNode, useEffect, useMemo, useRef, useState } from "react";
import { useDebounce } from "use-debounce";
import { NODE_URL } from "@/api/client";
import type { Definition } from "@/api/types";
import { defaultVariant, variantOptions, type Winner } from "@/features/experiments/variants";
import { recordedLabel } from "@/features/targeting/form";
import { isSameJson } from "@/lib/json";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import { IconButton } from "@/ui/Button";
import { Segmented, Select, TextField } from "@/ui/Field";
import { Card } from "@/ui/Page";
import { languagesOf } from "./languages";
import { asBuiltIn, CHECKLIST, languageName, type Payload, slotOf, stepsOf } from "./payload";
import { personalize } from "./personalize";
import { useUnknownAttributes } from "./unknownAttributes";

interface Views {
  preview: (element: Element, payload: unknown, options: { lang: string }) => { stop: () => void };
}

interface PreviewProps {
  payload: unknown;
  settings: Pick<Definition, "variants" | "personalize"> & { winner?: Winner };
  lang?: string;
}

const DEVICES = { desktop: "Desktop", phone: "Phone" };

const loadViews = (): Promise<Views> => import(/* @vite-ignore */ new URL("engage-ui.js", NODE_URL).href);

/** Shows a payload with the views that users get. It switches to `lang` whenever that changes. */
export function Preview({ payload, settings, lang }: PreviewProps): ReactNode {
  const [chosen, setChosen] = useState("");
  const [typed, setTyped] = useState(new Map<string, string>());
  const variants = settings.variants?.filter(({ control }) => !control) ?? [];
  const variant = variants.find(({ id }) => id === chosen) ?? defaultVariant(variants, settings.winner);
  const unknown = useUnknownAttributes(settings.personalize ?? []);
  // A sample for a misspelt attribute would hide the mistake.
  const defaultSample = (name: string): string => (unknown && !unknown.has(name) && /name/i.test(name) ? "Alex" : "");
  const samples = new Map(settings.personalize?.map((name) => [name, typed.get(name) ?? defaultSample(name)]));
  const template = asBuiltIn(variant?.payload ?? payload);
  // Comparing text keeps the preview running when an equal payload is fetched again.
  const [json] = useDebounce(JSON.stringify(template && personalize(template, samples)), TYPING_PAUSE_MS);
  const view = useMemo(() => asBuiltIn(JSON.parse(json)), [json]);
  if (view)
    return (
      <ViewPreview view={view} lang={lang}>
        {variant && variants.length > 1 && (
          <Select
            label="Preview variant"
            hideLabel
            options={variantOptions(variants)}
            value={variant.id}
            onChange={setChosen}
          />
        )}
        {[...samples].map(([name, sample]) => (
          <TextField
            key={name}
            label={`Sample ${recordedLabel(name)}`}
            placeholder="Not set"
            hint={unknown?.has(name) && <span className="text-warning">{unknown.get(name)}</span>}
            value={sample}
            onChange={(text) => setTyped(new Map(typed).set(name, text))}
          />
        ))}
      </ViewPreview>
    );
  return <Card title="Preview" description="There is no preview, because your app displays this content itself." />;
}

function ViewPreview({ view, lang, children }: { view: Payload; lang?: string; children: ReactNode }): ReactNode {
  const [device, setDevice] = useState<keyof typeof DEVICES>("desktop");
  const [run, setRun] = useState({ view, start: 0, restarts: 0 });
  const [language, setLanguage] = useState({ given: lang, chosen: lang });
  if (run.view !== view) setRun({ ...run, view, start: editedStep(run.view, view) });
  if (language.given !== lang) setLanguage({ given: lang, chosen: lang });
  const languages = languagesOf(view);
  const shownLang = languages.find((tag) => tag === language.chosen) ?? languages[0];
  const restart = (): void => setRun({ view, start: 0, restarts: run.restarts + 1 });
  const actions = (
    <>
      <Segmented label="Preview device" options={DEVICES} value={device} onChange={setDevice} />
      <IconButton icon={RotateCcw} label="Restart" onClick={restart} />
    </>
  );
  return (
    <Card title="Preview" actions={actions}>
      <div className="content-device" data-device={device}>
        <Screen key={run.restarts} view={view} start={run.start} lang={shownLang} />
      </div>
      {languages.length > 1 && (
        <Select
          label="Preview language"
          hideLabel
          options={languages.map((tag) => [tag, languageName(tag)] as const)}
          value={shownLang}
          onChange={(chosen) => setLanguage({ given: lang, chosen })}
        />
      )}
      {children}
      <p className="muted small">{run.start > 0 && `Starts at step ${run.start + 1}. `}Nothing is recorded here.</p>
    </Card>
  );
}

function Screen({ view, start, lang }: { view: Payload; start: number; lang: string }): ReactNode {
  const screen = useRef<HTMLDivElement>(null);
  const { data: views, error } = useQuery({ queryKey: ["views"], queryFn: loadViews, staleTime: "static" });
  useEffect(() => {
    if (views && screen.current) return views.preview(screen.current, fromStep(view, start), { lang }).stop;
  }, [views, view, start, lang]);
  if (error) return <p className="empty">The preview could not be loaded. Reload the page to try again.</p>;
  const slot = view.kind === CHECKLIST && view.side === "right" ? "corner" : slotOf(view);
  return <div ref={screen} className="content-screen" data-slot={slot} />;
}

/** Returns the index at which the page of the only added or edited question or stop starts, or else 0. */
function editedStep(before: Payload, after: Payload): number {
  const earlier = stepsOf(before);
  const edited = stepsOf(after).flatMap((step, index) => (isSameJson(step, earlier[index]) ? [] : [index]));
  let start = edited.length === 1 ? (edited[0] ?? 0) : 0;
  while (start > 0 && after.kind === "survey" && after.questions[start]?.same_page) start -= 1;
  return start;
}

function fromStep(view: Payload, start: number): Payload {
  if (view.kind === "tour") return { ...view, stops: view.stops.slice(start) };
  if (view.kind !== "survey" || start === 0) return view;
  // A later page has the survey's title only if it has several questions.
  const title = view.questions[start + 1]?.same_page ? view.title : undefined;
  return { ...view, title, text: undefined, questions: view.questions.slice(start) };
}
