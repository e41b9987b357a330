/**
 * The page's own texts, in the languages of the views.
 */
import { chooseLanguage, directionOf } from "../ui/content/language.ts";

const ENGLISH = {
  survey: "Survey",
  welcome: "We would like your feedback.",
  start: "Open the survey",
  chosen: "Please confirm your answer.",
  confirm: "Confirm and continue",
  loading: "Loading…",
  sending: "Sending your answer…",
  thanks: "Thank you!",
  answered: "You have already answered this survey.",
  unavailable: "This survey has ended or is not available.",
  expired: "This link has expired.",
  invalid: "This link is invalid or has been revoked.",
  elsewhere: "This survey is open on another device or in another tab.",
  settled: "This survey was answered or closed on another device.",
  resume: "Continue here",
  offline: "No connection. Trying again…",
  failed: "Something went wrong.",
  retry: "Try again",
  busy: "The service is busy. Trying again…",
};

export type Phrase = keyof typeof ENGLISH;

/** Each translation has the phrases in the order of `ENGLISH`. */
const TRANSLATIONS: Readonly<Record<string, string>> = {
  en: Object.values(ENGLISH).join("|"),
  de: "Umfrage|Wir freuen uns über Feedback.|Umfrage öffnen|Bitte die Antwort bestätigen.|Bestätigen und weiter|Wird geladen…|Die Antwort wird gesendet…|Vielen Dank!|Diese Umfrage wurde bereits beantwortet.|Diese Umfrage ist beendet oder nicht verfügbar.|Dieser Link ist abgelaufen.|Dieser Link ist ungültig oder wurde widerrufen.|Diese Umfrage ist auf einem anderen Gerät oder in einem anderen Tab geöffnet.|Diese Umfrage wurde auf einem anderen Gerät beantwortet oder geschlossen.|Hier fortfahren|Keine Verbindung. Neuer Versuch…|Etwas ist schiefgelaufen.|Erneut versuchen|Der Dienst ist ausgelastet. Neuer Versuch…",
  fr: "Enquête|Votre avis nous intéresse.|Ouvrir l’enquête|Veuillez confirmer votre réponse.|Confirmer et continuer|Chargement…|Envoi de votre réponse…|Merci !|Vous avez déjà répondu à cette enquête.|Cette enquête est terminée ou indisponible.|Ce lien a expiré.|Ce lien n’est pas valide ou a été révoqué.|Cette enquête est ouverte sur un autre appareil ou dans un autre onglet.|Cette enquête a été remplie ou fermée sur un autre appareil.|Continuer ici|Pas de connexion. Nouvelle tentative…|Une erreur s’est produite.|Réessayer|Le service est surchargé. Nouvelle tentative…",
  es: "Encuesta|Nos gustaría conocer tu opinión.|Abrir la encuesta|Confirma tu respuesta.|Confirmar y continuar|Cargando…|Enviando tu respuesta…|¡Gracias!|Ya has respondido a esta encuesta.|Esta encuesta ha finalizado o no está disponible.|Este enlace ha caducado.|Este enlace no es válido o se ha revocado.|Esta encuesta está abierta en otro dispositivo o en otra pestaña.|Esta encuesta se respondió o se cerró en otro dispositivo.|Continuar aquí|Sin conexión. Reintentando…|Algo ha salido mal.|Reintentar|El servicio está saturado. Reintentando…",
  it: "Sondaggio|Vorremmo conoscere la tua opinione.|Apri il sondaggio|Conferma la tua risposta.|Conferma e continua|Caricamento…|Invio della risposta…|Grazie!|Hai già risposto a questo sondaggio.|Questo sondaggio è terminato o non è disponibile.|Questo link è scaduto.|Questo link non è valido o è stato revocato.|Questo sondaggio è aperto su un altro dispositivo o in un’altra scheda.|Questo sondaggio è stato completato o chiuso su un altro dispositivo.|Continua qui|Nessuna connessione. Nuovo tentativo…|Si è verificato un errore.|Riprova|Il servizio è sovraccarico. Nuovo tentativo…",
  pt: "Questionário|Gostaríamos de saber a sua opinião.|Abrir o questionário|Confirme a sua resposta.|Confirmar e continuar|A carregar…|A enviar a sua resposta…|Obrigado!|Já respondeu a este questionário.|Este questionário terminou ou não está disponível.|Este link expirou.|Este link é inválido ou foi revogado.|Este questionário está aberto noutro dispositivo ou noutra janela.|Este questionário foi respondido ou fechado noutro dispositivo.|Continuar aqui|Sem ligação. A tentar novamente…|Ocorreu um erro.|Tentar novamente|O serviço está sobrecarregado. A tentar novamente…",
  nl: "Enquête|We horen graag je mening.|Enquête openen|Bevestig je antwoord.|Bevestigen en doorgaan|Laden…|Je antwoord wordt verstuurd…|Bedankt!|Je hebt deze enquête al ingevuld.|Deze enquête is afgelopen of niet beschikbaar.|Deze link is verlopen.|Deze link is ongeldig of ingetrokken.|Deze enquête is geopend op een ander apparaat of in een ander tabblad.|Deze enquête is op een ander apparaat ingevuld of gesloten.|Hier doorgaan|Geen verbinding. We proberen het opnieuw…|Er is iets misgegaan.|Opnieuw proberen|Het is druk bij deze dienst. We proberen het opnieuw…",
  pl: "Ankieta|Chętnie poznamy Twoją opinię.|Otwórz ankietę|Potwierdź swoją odpowiedź.|Potwierdź i kontynuuj|Wczytywanie…|Wysyłanie odpowiedzi…|Dziękujemy!|Ta ankieta została już wypełniona.|Ta ankieta zakończyła się lub jest niedostępna.|Ten link wygasł.|Ten link jest nieprawidłowy lub został unieważniony.|Ta ankieta jest otwarta na innym urządzeniu lub w innej karcie.|Ta ankieta została wypełniona lub zamknięta na innym urządzeniu.|Kontynuuj tutaj|Brak połączenia. Ponawianie próby…|Coś poszło nie tak.|Spróbuj ponownie|Usługa jest przeciążona. Ponawianie próby…",
  sv: "Enkät|Vi vill gärna veta vad du tycker.|Öppna enkäten|Bekräfta ditt svar.|Bekräfta och fortsätt|Läser in…|Skickar ditt svar…|Tack!|Du har redan besvarat den här enkäten.|Enkäten är avslutad eller inte tillgänglig.|Länken har gått ut.|Länken är ogiltig eller har återkallats.|Enkäten är öppen på en annan enhet eller i en annan flik.|Enkäten har besvarats eller stängts på en annan enhet.|Fortsätt här|Ingen anslutning. Försöker igen…|Något gick fel.|Försök igen|Tjänsten är hårt belastad. Försöker igen…",
  tr: "Anket|Görüşünüzü öğrenmek isteriz.|Anketi aç|Lütfen yanıtınızı onaylayın.|Onayla ve devam et|Yükleniyor…|Yanıtınız gönderiliyor…|Teşekkürler!|Bu anketi zaten yanıtladınız.|Bu anket sona erdi veya kullanılamıyor.|Bu bağlantının süresi doldu.|Bu bağlantı geçersiz veya iptal edilmiş.|Bu anket başka bir cihazda veya sekmede açık.|Bu anket başka bir cihazda yanıtlandı veya kapatıldı.|Burada devam et|Bağlantı yok. Yeniden deneniyor…|Bir sorun oluştu.|Yeniden dene|Hizmet şu anda yoğun. Yeniden deneniyor…",
  ru: "Опрос|Нам важно ваше мнение.|Открыть опрос|Подтвердите свой ответ.|Подтвердить и продолжить|Загрузка…|Отправка ответа…|Спасибо!|Вы уже прошли этот опрос.|Этот опрос завершён или недоступен.|Срок действия ссылки истёк.|Ссылка недействительна или отозвана.|Этот опрос открыт на другом устройстве или в другой вкладке.|Этот опрос пройден или закрыт на другом устройстве.|Продолжить здесь|Нет соединения. Повторная попытка…|Что-то пошло не так.|Повторить|Сервис перегружен. Повторная попытка…",
  uk: "Опитування|Нам важлива ваша думка.|Відкрити опитування|Підтвердьте свою відповідь.|Підтвердити й продовжити|Завантаження…|Надсилання відповіді…|Дякуємо!|Ви вже пройшли це опитування.|Це опитування завершене або недоступне.|Термін дії посилання минув.|Посилання недійсне або відкликане.|Це опитування відкрите на іншому пристрої або в іншій вкладці.|Це опитування пройдено або закрито на іншому пристрої.|Продовжити тут|Немає з’єднання. Повторна спроба…|Щось пішло не так.|Повторити|Сервіс перевантажений. Повторна спроба…",
  ar: "استبيان|يسعدنا معرفة رأيك.|فتح الاستبيان|يرجى تأكيد إجابتك.|تأكيد ومتابعة|جارٍ التحميل…|جارٍ إرسال إجابتك…|شكرًا لك!|لقد أجبت عن هذا الاستبيان من قبل.|انتهى هذا الاستبيان أو أنه غير متاح.|انتهت صلاحية هذا الرابط.|هذا الرابط غير صالح أو تم إلغاؤه.|هذا الاستبيان مفتوح على جهاز آخر أو في علامة تبويب أخرى.|تمت الإجابة عن هذا الاستبيان أو إغلاقه على جهاز آخر.|المتابعة هنا|لا يوجد اتصال. جارٍ إعادة المحاولة…|حدث خطأ ما.|إعادة المحاولة|الخدمة مشغولة. جارٍ إعادة المحاولة…",
  he: "סקר|נשמח לשמוע את דעתך.|פתיחת הסקר|יש לאשר את התשובה.|אישור והמשך|בטעינה…|התשובה נשלחת…|תודה!|כבר ענית על הסקר הזה.|הסקר הסתיים או שאינו זמין.|תוקף הקישור פג.|הקישור אינו תקין או שבוטל.|הסקר פתוח במכשיר אחר או בכרטיסייה אחרת.|הסקר נענה או נסגר במכשיר אחר.|להמשיך כאן|אין חיבור. מנסים שוב…|משהו השתבש.|ניסיון נוסף|השירות עמוס. מנסים שוב…",
  ja: "アンケート|ご意見をお聞かせください。|アンケートを開く|回答を確定してください。|確定して続ける|読み込み中…|回答を送信しています…|ありがとうございました。|このアンケートには回答済みです。|このアンケートは終了したか、現在利用できません。|このリンクは有効期限が切れています。|このリンクは無効か、取り消されています。|このアンケートは別のデバイスまたはタブで開かれています。|このアンケートは別のデバイスで回答されたか、閉じられました。|ここで続ける|接続できません。再試行しています…|問題が発生しました。|再試行|サービスが混み合っています。再試行しています…",
  zh: "问卷|我们期待您的反馈。|打开问卷|请确认您的回答。|确认并继续|正在加载…|正在提交回答…|谢谢！|您已回答过此问卷。|此问卷已结束或不可用。|此链接已过期。|此链接无效或已被撤销。|此问卷已在其他设备或标签页中打开。|此问卷已在其他设备上回答或关闭。|在此继续|无法连接，正在重试…|出了点问题。|重试|服务繁忙，正在重试…",
  "zh-TW": "問卷|我們期待您的意見。|開啟問卷|請確認您的回答。|確認並繼續|載入中…|正在送出回答…|謝謝！|您已回答過此問卷。|此問卷已結束或無法使用。|此連結已過期。|此連結無效或已被撤銷。|此問卷已在其他裝置或分頁中開啟。|此問卷已在其他裝置上回答或關閉。|在此繼續|無法連線，正在重試…|發生錯誤。|重試|服務忙碌中，正在重試…",
  ko: "설문조사|의견을 들려주세요.|설문조사 열기|답변을 확인해 주세요.|확인하고 계속하기|불러오는 중…|답변을 보내는 중…|감사합니다!|이미 이 설문조사에 응답하셨습니다.|이 설문조사는 종료되었거나 이용할 수 없습니다.|이 링크는 만료되었습니다.|이 링크는 유효하지 않거나 취소되었습니다.|이 설문조사는 다른 기기나 탭에서 열려 있습니다.|이 설문조사는 다른 기기에서 응답했거나 닫았습니다.|여기서 계속하기|연결할 수 없습니다. 다시 시도하는 중…|문제가 발생했습니다.|다시 시도|서비스가 혼잡합니다. 다시 시도하는 중…",
};

export interface Phrases {
  readonly lang: string;
  readonly dir: "ltr" | "rtl";
  text(phrase: Phrase): string;
}

export function phrasesFor(preferred: readonly string[]): Phrases {
  const lang = chooseLanguage(Object.keys(TRANSLATIONS), preferred) ?? "en";
  const texts = (TRANSLATIONS[lang] as string).split("|");
  return {
    lang,
    dir: directionOf(lang),
    text: (phrase) => texts[Object.keys(ENGLISH).indexOf(phrase)] as string,
  };
}
