import { type ReactNode, useContext, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { ProblemsContext, Select } from "@/ui/Field";
import { Badge } from "@/ui/Notice";
import { OptionalCard } from "@/ui/Optional";
import { useUndo } from "@/ui/useUndo";
import { bindPayload, PAYLOAD_PATH } from "./binding";
import { confirmTranslations } from "./confirmed";
import { TextInputs } from "./fields/inputs";
import type { ContentForm } from "./form";
import { inspectView } from "./kinds";
import {
  intendedLanguage,
  languagesIn,
  languagesOf,
  missingTexts,
  removeLanguage,
  renameLanguage,
  restoreLanguage,
  setOriginalLanguage,
} from "./languages";
import { OUTDATED, type Sources, trackSources, translationsOf } from "./outdated";
import { languageName, type Payload } from "./payload";

const COMMON_LANGUAGES = `ar bg bn ca cs da de el en es et fa fi fr he hi hr hu id it ja ko lt lv ms nb nl pl pt pt-BR
  ro ru sk sl sr sv th tr uk ur vi zh zh-TW`
  .split(/\s+/)
  .map((lang) => [lang, languageName(lang)] as const)
  .sort(([, a], [, b]) => a.localeCompare(b));

interface RemovedLanguage {
  lang: string;
  before: Payload;
  sources: Sources;
}

interface LanguagesProps {
  payload: Payload;
  added: string[] | undefined;
  sources: Sources | undefined;
  update: (changes: Partial<ContentForm>) => void;
}

export function LanguagesCard({ payload, added = [], sources = {}, update }: LanguagesProps): ReactNode {
  const used = languagesIn(inspectView(bindPayload(payload)).texts);
  const languages = languagesOf(payload, [...added, ...used]);
  const [original, ...translations] = languages;
  const [selected, setSelected] = useState("");
  const [removing, setRemoving] = useState<string | null>(null);
  const picker = useRef<HTMLSelectElement>(null);
  const originals = new Map(COMMON_LANGUAGES.filter(([lang]) => !translations.includes(lang)));
  const unused = [...originals].filter(([lang]) => lang !== original);
  originals.set(original, languageName(original));

  function add(): void {
    const content = { ...payload, lang: original };
    flushSync(() => update({ content, lang: selected, translations: [...translations, selected] }));
    setSelected("");
    const card = document.getElementById(`translation-${selected}`);
    card?.setAttribute("open", "");
    card?.querySelector<HTMLElement>("input, textarea, button")?.focus();
  }
  function rename(from: string, to: string): void {
    const renamed = translations.map((lang) => (lang === from ? to : lang));
    update({ content: renameLanguage(payload, from, to), lang: undefined, translations: renamed });
    picker.current?.focus();
  }
  function restore({ lang, before, sources }: RemovedLanguage): void {
    update({ content: restoreLanguage(payload, before, lang), translations: [...translations, lang], sources });
    picker.current?.focus();
  }
  const undo = useUndo(restore, ({ lang }) => languages.includes(lang) && "The campaign has that language again.");
  function remove(lang: string): void {
    const own = Object.entries(trackSources(sources, payload)).filter(([key]) => key.startsWith(`${lang}:`));
    undo.remember(languageName(lang), { lang, before: payload, sources: Object.fromEntries(own) });
    const rest = translations.filter((other) => other !== lang);
    update({ content: removeLanguage(payload, lang), lang: undefined, translations: rest });
    flushSync(() => setRemoving(null));
    picker.current?.focus();
  }

  return (
    <OptionalCard
      title="Languages"
      isSet={translations.length > 0 || original !== "en"}
      description="Users see each text in their own language, or else in the original."
    >
      <div className="row bottom">
        <Select
          label="Original language"
          path={`${PAYLOAD_PATH}.lang`}
          options={payload.lang ? [...originals] : [["", "Not set"], ...originals]}
          value={payload.lang ?? ""}
          onChange={(lang) => update({ content: setOriginalLanguage(payload, lang) })}
        />
        <Select
          ref={picker}
          label="Translate into"
          options={[["", "Choose…"], ...unused]}
          value={selected}
          onChange={setSelected}
        />
        <Button disabled={!unused.some(([lang]) => lang === selected)} onClick={add}>
          Add language
        </Button>
        {languages.map((lang) => {
          const intended = intendedLanguage(lang);
          if (!intended || languages.includes(intended)) return null;
          return (
            <Button key={lang} onClick={() => rename(lang, intended)}>
              Change “{lang}” to {languageName(intended)}
            </Button>
          );
        })}
      </div>
      {translations.map((lang) => (
        <Translation
          key={lang}
          {...{ payload, lang, original }}
          onChange={(content) => update({ content, lang, translations })}
          onRemove={() => setRemoving(lang)}
        />
      ))}
      {undo.notice}
      {removing !== null && (
        <Dialog
          title={`Remove ${languageName(removing)}?`}
          action={{ label: "Remove", isDangerous: true, run: () => remove(removing) }}
          onClose={() => setRemoving(null)}
        >
          <p>Its translations are deleted from this campaign.</p>
        </Dialog>
      )}
    </OptionalCard>
  );
}

interface TranslationProps {
  payload: Payload;
  lang: string;
  original: string;
  onChange: (payload: Payload) => void;
  onRemove: () => void;
}

function Translation({ payload, lang, original, onChange, onRemove }: TranslationProps): ReactNode {
  const entries = inspectView(bindPayload(payload, onChange)).texts.filter(({ value }) => value);
  const missing = missingTexts(entries, lang, original).length;
  const name = languageName(lang);
  const paths = useContext(ProblemsContext).flatMap(({ path, message }) => (message === OUTDATED ? path : []));
  const outdated = translationsOf(payload).filter(
    ({ key, path }) => key.startsWith(`${lang}:`) && paths.includes(path),
  );
  const gaps = [missing > 0 && `${missing} missing`, outdated.length > 0 && `${outdated.length} outdated`].filter(
    Boolean,
  );
  return (
    <details id={`translation-${lang}`} className="content-card" name="translation" aria-label={name}>
      <summary>
        {name} <Badge tone={gaps.length > 0 ? "warning" : "good"}>{gaps.join(", ") || "Complete"}</Badge>
      </summary>
      <div className="stack">
        <TextInputs entries={entries} lang={lang} />
        <div className="row">
          {outdated.length > 0 && <Button onClick={() => confirmTranslations(outdated)}>Mark as still correct</Button>}
          <Button onClick={onRemove}>Remove {name}</Button>
        </div>
      </div>
    </details>
  );
}
