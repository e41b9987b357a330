/**
 * In which language a view speaks: which of a payload's texts are shown, and the kit's own few words.
 */
import { chooseLanguage, chooseOrFallBack, directionOf, languagesIn, originalLanguage, tagOf } from "./language.ts";
import type { Payload, Texts } from "./payload.ts";

export interface Speech {
  readonly lang: string;
  readonly dir: "ltr" | "rtl";
  readonly isMarkdown: boolean;
  /** A text of the payload; empty where there is none. */
  text(texts: Texts | undefined): string;
  /** The language of what `text` returns. It differs from `lang` for an untranslated text. */
  langOf(texts: Texts | undefined): string;
  word(word: Word, count?: number | string): string;
  /** Like `word`, but empty instead of English if the language has no built-in labels. */
  hint(word: Word, count?: number | string): string;
}

const NAMES = ["close", "back", "next", "skip", "send", "done", "other", "least", "most", "open", "required", "format", "full", "unsent", "collapse", "dismiss", "unavailable", "completed", "clear", "optional", "specify", "limit", "choose", "click"] as const;
export type Word = (typeof NAMES)[number];

const WORDS: Readonly<Record<string, string>> = {
  en: "Close|Back|Next|Skip|Send|Done|Other|Choose at least #.|Choose at most #.|Open|Please answer this question.|Please check the format.|Maximum length reached.|Your answer has not been sent yet.|Collapse|Dismiss|This is not available right now.|You have already completed this.|Clear|Optional|Please specify.|The limit is # characters.|Choose #.|Click the highlighted element to continue.",
  de: "Schließen|Zurück|Weiter|Überspringen|Senden|Fertig|Anderes|Bitte mindestens # auswählen.|Bitte höchstens # auswählen.|Öffnen|Bitte diese Frage beantworten.|Bitte das Format prüfen.|Maximale Länge erreicht.|Die Antwort wurde noch nicht gesendet.|Einklappen|Verwerfen|Das ist gerade nicht verfügbar.|Das ist bereits erledigt.|Zurücksetzen|Optional|Bitte genauer angeben.|Erlaubt sind # Zeichen.|Bitte # auswählen.|Zum Fortfahren auf das hervorgehobene Element klicken.",
  fr: "Fermer|Retour|Suivant|Passer|Envoyer|Terminé|Autre|Choisissez-en au moins #.|Choisissez-en au plus #.|Ouvrir|Veuillez répondre à cette question.|Veuillez vérifier le format.|Longueur maximale atteinte.|Votre réponse n’a pas encore été envoyée.|Réduire|Ignorer|Indisponible pour le moment.|Vous l’avez déjà terminé.|Effacer|Facultatif|Veuillez préciser.|La limite est de # caractères.|Choisissez-en #.|Cliquez sur l’élément mis en évidence pour continuer.",
  es: "Cerrar|Atrás|Siguiente|Omitir|Enviar|Listo|Otro|Elige al menos #.|Elige como máximo #.|Abrir|Responde a esta pregunta.|Revisa el formato.|Se ha alcanzado la longitud máxima.|Tu respuesta aún no se ha enviado.|Contraer|Descartar|No está disponible ahora.|Ya lo has completado.|Borrar|Opcional|Especifica tu respuesta.|El límite es de # caracteres.|Elige #.|Haz clic en el elemento resaltado para continuar.",
  it: "Chiudi|Indietro|Avanti|Salta|Invia|Fine|Altro|Scegline almeno #.|Scegline al massimo #.|Apri|Rispondi a questa domanda.|Controlla il formato.|Lunghezza massima raggiunta.|La risposta non è ancora stata inviata.|Riduci|Ignora|Al momento non è disponibile.|L’hai già completato.|Cancella|Facoltativo|Specifica la risposta.|Il limite è di # caratteri.|Scegline #.|Fai clic sull’elemento evidenziato per continuare.",
  pt: "Fechar|Voltar|Seguinte|Saltar|Enviar|Concluir|Outro|Escolha pelo menos #.|Escolha no máximo #.|Abrir|Responda a esta pergunta.|Verifique o formato.|Tamanho máximo atingido.|A resposta ainda não foi enviada.|Recolher|Dispensar|Indisponível no momento.|Já foi concluído.|Limpar|Opcional|Especifique a resposta.|O limite é de # caracteres.|Escolha #.|Clique no elemento destacado para continuar.",
  nl: "Sluiten|Terug|Volgende|Overslaan|Versturen|Klaar|Anders|Kies er minstens #.|Kies er hoogstens #.|Openen|Beantwoord deze vraag.|Controleer de notatie.|Maximale lengte bereikt.|Je antwoord is nog niet verstuurd.|Inklappen|Negeren|Dit is nu niet beschikbaar.|Je hebt dit al afgerond.|Wissen|Optioneel|Licht je antwoord toe.|De limiet is # tekens.|Kies er #.|Klik op het gemarkeerde element om verder te gaan.",
  pl: "Zamknij|Wstecz|Dalej|Pomiń|Wyślij|Gotowe|Inne|Wybierz co najmniej #.|Wybierz co najwyżej #.|Otwórz|Odpowiedz na to pytanie.|Sprawdź format.|Osiągnięto maksymalną długość.|Odpowiedź nie została jeszcze wysłana.|Zwiń|Odrzuć|Obecnie niedostępne.|To zostało już ukończone.|Wyczyść|Opcjonalne|Doprecyzuj odpowiedź.|Limit znaków: #.|Wybierz #.|Kliknij wyróżniony element, aby kontynuować.",
  sv: "Stäng|Tillbaka|Nästa|Hoppa över|Skicka|Klar|Annat|Välj minst #.|Välj högst #.|Öppna|Svara på frågan.|Kontrollera formatet.|Maxlängden har nåtts.|Ditt svar har inte skickats än.|Fäll ihop|Avfärda|Inte tillgängligt just nu.|Du har redan slutfört det här.|Rensa|Valfritt|Precisera ditt svar.|Gränsen är # tecken.|Välj #.|Klicka på det markerade elementet för att fortsätta.",
  tr: "Kapat|Geri|İleri|Atla|Gönder|Bitti|Diğer|En az # seçin.|En çok # seçin.|Aç|Lütfen bu soruyu yanıtlayın.|Lütfen biçimi kontrol edin.|Maksimum uzunluğa ulaşıldı.|Yanıtınız henüz gönderilmedi.|Daralt|Yoksay|Şu anda kullanılamıyor.|Bunu zaten tamamladınız.|Temizle|İsteğe bağlı|Lütfen belirtin.|Sınır # karakterdir.|# tane seçin.|Devam etmek için vurgulanan öğeye tıklayın.",
  ru: "Закрыть|Назад|Далее|Пропустить|Отправить|Готово|Другое|Выберите не менее #.|Выберите не более #.|Открыть|Ответьте на этот вопрос.|Проверьте формат.|Достигнута максимальная длина.|Ответ ещё не отправлен.|Свернуть|Больше не показывать|Сейчас недоступно.|Вы это уже прошли.|Очистить|Необязательно|Уточните ответ.|Максимум символов: #.|Выберите #.|Нажмите на выделенный элемент, чтобы продолжить.",
  uk: "Закрити|Назад|Далі|Пропустити|Надіслати|Готово|Інше|Виберіть щонайменше #.|Виберіть щонайбільше #.|Відкрити|Дайте відповідь на це запитання.|Перевірте формат.|Досягнуто максимальної довжини.|Відповідь ще не надіслано.|Згорнути|Більше не показувати|Зараз недоступно.|Ви це вже пройшли.|Очистити|Необов’язково|Уточніть відповідь.|Максимум символів: #.|Виберіть #.|Натисніть виділений елемент, щоб продовжити.",
  ar: "إغلاق|رجوع|التالي|تخطي|إرسال|تم|غير ذلك|اختر # على الأقل.|اختر # على الأكثر.|فتح|يرجى الإجابة عن هذا السؤال.|يرجى التحقق من التنسيق.|تم بلوغ الحد الأقصى للطول.|لم يتم إرسال إجابتك بعد.|تصغير|تجاهل|غير متاح حاليًا.|لقد أكملت هذا من قبل.|مسح|اختياري|يرجى التحديد.|عدد الأحرف المسموح به: #.|اختر #.|انقر على العنصر المميز للمتابعة.",
  he: "סגירה|חזרה|הבא|דילוג|שליחה|סיום|אחר|יש לבחור לפחות #.|יש לבחור לכל היותר #.|פתיחה|יש לענות על שאלה זו.|יש לבדוק את הפורמט.|הגעת לאורך המרבי.|התשובה עדיין לא נשלחה.|כיווץ|הסרה|לא זמין כרגע.|כבר השלמת את זה.|ניקוי|לא חובה|יש לפרט.|המגבלה היא # תווים.|יש לבחור #.|כדי להמשיך, יש ללחוץ על הרכיב המודגש.",
  ja: "閉じる|戻る|次へ|スキップ|送信|完了|その他|#個以上選んでください。|#個以内で選んでください。|開く|この質問に回答してください。|形式を確認してください。|文字数の上限に達しました。|回答はまだ送信されていません。|折りたたむ|今後表示しない|現在利用できません。|すでに完了しています。|クリア|任意|具体的に入力してください。|上限は#文字です。|#個選んでください。|ハイライトされた項目をクリックして進んでください。",
  zh: "关闭|返回|下一步|跳过|提交|完成|其他|请至少选择#项。|请最多选择#项。|打开|请回答此问题。|请检查格式。|已达到字数上限。|回答尚未提交。|收起|不再显示|暂时无法使用。|您已完成此内容。|清除|选填|请具体说明。|最多#个字符。|请选择#项。|点击高亮的元素以继续。",
  "zh-TW": "關閉|返回|下一步|略過|送出|完成|其他|請至少選擇#項。|請最多選擇#項。|開啟|請回答此問題。|請檢查格式。|已達字數上限。|回答尚未送出。|收合|不再顯示|暫時無法使用。|您已完成此內容。|清除|選填|請具體說明。|最多#個字元。|請選擇#項。|點選醒目標示的元素以繼續。",
  ko: "닫기|뒤로|다음|건너뛰기|보내기|완료|기타|#개 이상 선택하세요.|#개까지 선택하세요.|열기|이 질문에 답해 주세요.|형식을 확인해 주세요.|최대 길이에 도달했습니다.|답변이 아직 전송되지 않았습니다.|접기|다시 보지 않기|지금은 사용할 수 없습니다.|이미 완료했습니다.|지우기|선택 사항|구체적으로 입력해 주세요.|최대 #자입니다.|#개 선택하세요.|강조 표시된 항목을 클릭해 계속하세요.",
};

/** `preferred`: the person's languages, the best first. */
export function createSpeech(payload: Payload, preferred: readonly string[]): Speech {
  const original = originalLanguage(payload) ?? preferred[0] ?? "en";
  const lang = tagOf(chooseOrFallBack(languagesIn(payload, original), [...preferred, original]) ?? original);
  const keyOf = (texts: object): string => chooseOrFallBack(Object.keys(texts), [lang, original]) ?? original;
  const labelLang = chooseLanguage(Object.keys(WORDS), [lang]);
  const words = (WORDS[labelLang ?? "en"] as string).split("|");
  const word: Speech["word"] = (name, count) => (words[NAMES.indexOf(name)] as string).replace("#", String(count));
  return {
    lang,
    dir: directionOf(lang),
    isMarkdown: payload.format === "markdown",
    text(texts) {
      const text = texts && typeof texts === "object" ? texts[keyOf(texts)] : texts;
      return typeof text === "string" ? text : "";
    },
    langOf: (texts) => tagOf(texts && typeof texts === "object" ? keyOf(texts) : original),
    word,
    hint: labelLang ? word : () => "",
  };
}

/** The person's languages: as the app says, else as the page does, else as the browser does. */
export const languages = (lang?: string): readonly string[] => [lang || document.documentElement.lang || navigator.languages].flat();
