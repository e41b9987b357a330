/**
 * In which language a view speaks: which of a payload's texts are shown, and the kit's own few words.
 */
import type { Payload, Survey, Texts, Tour } from "./payload.ts";

export interface Speech {
  readonly lang: string;
  readonly dir: "ltr" | "rtl";
  readonly isMarkdown: boolean;
  /** A text of the payload; empty where there is none. */
  text(texts: Texts | undefined): string;
  word(word: Word, count?: number): string;
}

const NAMES = ["close", "back", "next", "skip", "send", "done", "other", "least", "most", "open"] as const;
export type Word = (typeof NAMES)[number];

const WORDS: Readonly<Record<string, string>> = {
  en: "Close|Back|Next|Skip|Send|Done|Other|Choose at least #.|Choose at most #.|Open",
  de: "Schließen|Zurück|Weiter|Überspringen|Senden|Fertig|Anderes|Bitte mindestens # auswählen.|Bitte höchstens # auswählen.|Öffnen",
  fr: "Fermer|Retour|Suivant|Passer|Envoyer|Terminé|Autre|Choisissez-en au moins #.|Choisissez-en au plus #.|Ouvrir",
  es: "Cerrar|Atrás|Siguiente|Omitir|Enviar|Listo|Otro|Elige al menos #.|Elige como máximo #.|Abrir",
  it: "Chiudi|Indietro|Avanti|Salta|Invia|Fine|Altro|Scegline almeno #.|Scegline al massimo #.|Apri",
  pt: "Fechar|Voltar|Seguinte|Saltar|Enviar|Concluir|Outro|Escolha pelo menos #.|Escolha no máximo #.|Abrir",
  nl: "Sluiten|Terug|Volgende|Overslaan|Versturen|Klaar|Anders|Kies er minstens #.|Kies er hoogstens #.|Openen",
  pl: "Zamknij|Wstecz|Dalej|Pomiń|Wyślij|Gotowe|Inne|Wybierz co najmniej #.|Wybierz co najwyżej #.|Otwórz",
  sv: "Stäng|Tillbaka|Nästa|Hoppa över|Skicka|Klar|Annat|Välj minst #.|Välj högst #.|Öppna",
  tr: "Kapat|Geri|İleri|Atla|Gönder|Bitti|Diğer|En az # seçin.|En çok # seçin.|Aç",
  ru: "Закрыть|Назад|Далее|Пропустить|Отправить|Готово|Другое|Выберите не менее #.|Выберите не более #.|Открыть",
  uk: "Закрити|Назад|Далі|Пропустити|Надіслати|Готово|Інше|Виберіть щонайменше #.|Виберіть щонайбільше #.|Відкрити",
  ar: "إغلاق|رجوع|التالي|تخطي|إرسال|تم|غير ذلك|اختر # على الأقل.|اختر # على الأكثر.|فتح",
  he: "סגירה|חזרה|הבא|דילוג|שליחה|סיום|אחר|יש לבחור לפחות #.|יש לבחור לכל היותר #.|פתיחה",
  ja: "閉じる|戻る|次へ|スキップ|送信|完了|その他|#個以上選んでください。|#個以内で選んでください。|開く",
  zh: "关闭|返回|下一步|跳过|提交|完成|其他|请至少选择#项。|请最多选择#项。|打开",
  ko: "닫기|뒤로|다음|건너뛰기|보내기|완료|기타|#개 이상 선택하세요.|#개까지 선택하세요.|열기",
};

const isRightToLeft = (lang: string): boolean => /^(ar|fa|he|iw|ps|sd|ug|ur|yi)\b/i.test(lang);

/** As the web writes it: some servers say `de_DE`. */
const tagOf = (lang: string): string => lang.replace(/_/g, "-");

/** Of these languages the first that is wanted: word for word, or else without its region. */
function choose(known: readonly string[], wanted: readonly string[]): string | undefined {
  for (const want of wanted) {
    for (let lang = tagOf(want).toLowerCase(); lang; lang = lang.replace(/-?[^-]*$/, "")) {
      const found = known.find((one) => tagOf(one).toLowerCase() === lang);
      if (found) return found;
    }
  }
  return undefined;
}

/** `wanted`: the person's languages, the best first. */
export function createSpeech(payload: Payload, wanted: readonly string[]): Speech {
  const own = typeof payload.lang === "string" ? [payload.lang] : [];
  const langOf = (texts: object): string => choose(Object.keys(texts), [...wanted, ...own]) ?? (Object.keys(texts)[0] as string);
  const parts = (payload as Survey).questions ?? (payload as Tour).stops ?? [];
  // One language for the whole view: that of the first text that comes in several.
  const sample = [payload.title, payload.text, ...parts.map((part) => part.title)].find((texts) => texts && typeof texts === "object");
  const lang = tagOf(sample ? langOf(sample as object) : (own[0] ?? wanted[0] ?? "en"));
  const words = (WORDS[choose(Object.keys(WORDS), [lang]) ?? "en"] as string).split("|");
  return {
    lang,
    dir: isRightToLeft(lang) ? "rtl" : "ltr",
    isMarkdown: payload.format === "markdown",
    text(texts) {
      const text = texts && typeof texts === "object" ? texts[langOf(texts)] : texts;
      return typeof text === "string" ? text : "";
    },
    word: (word, count) => (words[NAMES.indexOf(word)] as string).replace("#", String(count)),
  };
}

/** The person's languages: as the app says, else as the page does, else as the browser does. */
export const languages = (lang?: string): readonly string[] => [lang || document.documentElement.lang || navigator.languages].flat();
