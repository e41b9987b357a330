// Common words that name no subject. Words of one or two letters are listed only for scripts without letter case.

const BY_LANGUAGE = {
  ar: `في من على إلى عن مع هذا هذه لا ما أن أو لكن جدا جداً كان هو هي أنا التي الذي كل`,
  de: `aber alle alles als auch auf aus bei beim bin bis bitte dann das dass dem den der des die diese dieser dieses doch
    ein eine einem einen einer etwas für ganz gibt gut habe haben hat ich ihr immer ist kann kein keine leider man mehr
    mein meine mich mir mit muss nach nicht noch nur oder schon sehr sein sich sie sind über und uns unser unsere viel vom
    von war wäre weil wenn werden wie wir wird zum zur`,
  en: `about after again all also always and any are aren because been before being better bit both but can cannot could
    couldn did didn does doesn don each even ever every everything far few for from get gets getting good got great had
    has have having her here him his how into isn its just like lot love made make makes many more most much need needs
    never nice not nothing now off often one only other our out over please quite really she should since some something
    sometimes still such take takes than thank thanks that the their them then there these they thing things think this
    those though three too took two use used uses using very want was wasn way well were what when where which while who
    why will wish with without won would yes yet you your`,
  es: `algo bien como con cuando del demasiado esta está este esto hay las los más mucho muy nada nos para pero poco por
    porque que sin son sus también tiene todo una uno`,
  fr: `aussi aux avec avoir beaucoup ces cette comme dans elle est être fait ils les mais même mes mon notre nous ont par
    pas peu plus pour quand qui sans sont suis sur tous tout très trop une votre vous`,
  he: `של את על לא זה עם אני מאוד אבל גם יש כל מדי`,
  hi: `है हैं और का की के को में से यह पर नहीं बहुत भी था लिए`,
  id: `ada dan dari dengan ini itu sangat saya tapi terlalu tidak untuk yang`,
  it: `alla anche che dei dell della delle gli molto nel non per perché più questo sono troppo tutto`,
  ko: `너무 정말 매우 그리고 하지만 조금 많이 있어요 있습니다 합니다 같아요`,
  nl: `aan bij dat deze dit een erg geen heb heeft heel het maar meer met mijn naar niet nog ook van veel voor wat zijn`,
  pl: `ale bardzo czy dla jak jest mnie nie oraz przez się tak tylko zbyt`,
  pt: `bem com demais dos foi isso mas meu minha muito não são sem ser tem tudo uma você`,
  ru: `без было вас все всё для если есть еще ещё или как когда меня мне нас нет очень при слишком так только уже что это`,
  sv: `att det ett för har inte jag kan med men mycket och som till`,
  th: `และ ที่ มาก ไม่ ได้ มี เป็น การ ความ ของ ใน ให้ ไป มา แต่ จะ ครับ ค่ะ เกิน`,
  tr: `ama ben bir çok daha değil gibi için ile var yok`,
  zh: `非常 可以 因为 因為 所以 如果 希望 觉得 覺得 比较 比較 已经 已經 真的 有点 有點 什么 什麼`,
};

/** General praise. Words that name a quality, such as "fast" or "easy", can be topics. */
const PRAISE = {
  ar: `ممتاز رائع جيد جميل أفضل شكرا`,
  de: `ausgezeichnet beste besten danke gute guter gutes hervorragend klasse perfekt prima toll tolle`,
  en: `absolutely amazing awesome best brilliant cool enjoy enjoyed excellent fabulous fantastic favorite favourite fine
    happy highly incredible liked loved lovely loves loving okay outstanding perfect perfectly recommend recommended super
    superb terrific wonderful wow`,
  es: `buen buena bueno encanta excelente genial gracias gusta increíble mejor perfecta perfecto`,
  fr: `adore bon bonne bravo excellente génial géniale meilleur meilleure merci parfait parfaite`,
  he: `מעולה מצוין טוב תודה`,
  hi: `अच्छा अच्छी बढ़िया शानदार धन्यवाद`,
  id: `bagus baik keren mantap terbaik`,
  it: `bella bello buona buono eccellente fantastico grazie migliore ottima ottimo perfetto`,
  ja: `最高 良い 素晴らしい`,
  ko: `최고 좋아요 좋습니다 감사합니다`,
  nl: `bedankt geweldig goed goede uitstekend`,
  pl: `dobra dobry dziękuję najlepsza polecam świetna świetny`,
  pt: `adorei boa bom melhor obrigada obrigado ótima ótimo perfeito`,
  ru: `лучшее лучший отлично отличное отличный спасибо супер хорошее хороший хорошо`,
  sv: `bra bäst bästa tack utmärkt`,
  th: `ดี ดีมาก เยี่ยม ขอบคุณ`,
  tr: `güzel harika iyi mükemmel teşekkürler`,
  zh: `不错 不錯 很棒 最好 完美 喜欢 喜歡 谢谢 謝謝`,
};

const WORDS = new Set([BY_LANGUAGE, PRAISE].flatMap(Object.values).join(" ").split(/\s+/));
/** Japanese writes its grammar in hiragana. The other characters are Chinese function words. */
const GRAMMAR =
  /^[\p{sc=Hiragana}ー的了是很太我你他她它们們这這那个個也都和就不没沒有在但而且还還又吗嗎呢吧啊一些好要会會能用多更私]+$/u;

export const isStopWord = (word: string): boolean => WORDS.has(word) || GRAMMAR.test(word);
