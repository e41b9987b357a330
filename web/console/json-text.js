// JSON that a person types: where it is wrong, and how. Browsers say that each in their own words, and not all of them say where. Pure.

/** Blanks that may stand between everything. */
const BLANK = /[ \t\n\r]*/y;
const STRING = /"(?:[^"\\\u0000-\u001f]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.])/y;
const WORD = /(?:true|false|null)(?!\w)/y;
/** Longer numbers may lose their last digits. */
const LONG = /^-?\d{16,}$/;
const CLOSING = { "{": "}", "[": "]" };

/** `{value}`, or what is wrong first: `{said, index, line, column}`; line and column begin with 1. */
export function readJson(typed) {
  // Files begin with a byte order mark at times, and so does what is copied from them.
  const text = typed.replace(/^\ufeff/, " ");
  const wrong = firstFault(text);
  return wrong ? { ...wrong, ...placeOf(text, wrong.index) } : { value: JSON.parse(text) };
}

function placeOf(text, index) {
  const before = text.slice(0, index).split("\n");
  return { line: before.length, column: before.at(-1).length + 1 };
}

/** Goes through it once. `open`: the brackets that are not closed; `wanted`: what must come next. */
function firstFault(text) {
  const open = [];
  let index = 0,
    wanted = "value";
  const take = (form) => {
    form.lastIndex = index;
    const found = form.exec(text)?.[0] ?? "";
    index += found.length;
    return found;
  };
  const fault = (said, at = index) => ({ said, index: at });
  for (;;) {
    take(BLANK);
    const start = index;
    const sign = text[index];
    const closing = CLOSING[open.at(-1)];
    if (sign === undefined) {
      if (wanted === "next" && open.length === 0) return null;
      return fault(open.length > 0 ? `missing closing ${closing}` : "expected a JSON value");
    }
    if (sign === closing && ["next", "first name", "first value"].includes(wanted)) {
      open.pop();
      index += 1;
      wanted = "next";
    } else if (wanted === "next") {
      if (open.length === 0) return fault("unexpected text after the JSON value");
      if (sign !== ",") return fault(`expected a comma or ${closing}`);
      index += 1;
      wanted = open.at(-1) === "{" ? "name" : "value";
    } else if (wanted === "colon") {
      if (sign !== ":") return fault("expected a colon");
      index += 1;
      wanted = "value";
    } else if (sign === closing) {
      const isComma = text.slice(0, index).trimEnd().endsWith(",");
      return fault(isComma ? `trailing comma before ${closing}` : "expected a value");
    } else if (/[\s\u200b]/.test(sign)) {
      return fault("invalid whitespace character; delete it");
    } else if (sign === '"') {
      take(STRING);
      if (text[index] === "\\") return fault("invalid escape; write a backslash as \\\\");
      if (text[index] === "\t") return fault("write a tab inside a string as \\t");
      if (text[index] !== '"') return fault("this string has no closing quote", start);
      index += 1;
      wanted = wanted.endsWith("name") ? "colon" : "next";
    } else if (/['‘’“”„«»`]/.test(sign)) {
      return fault('strings must use straight double quotes: "…"');
    } else if (wanted.endsWith("name")) {
      return fault("expected a property name in double quotes");
    } else if (sign === ",") {
      return fault("expected a value");
    } else if (sign in CLOSING) {
      open.push(sign);
      index += 1;
      wanted = sign === "{" ? "first name" : "first value";
    } else if (take(WORD)) {
      wanted = "next";
    } else {
      const number = take(NUMBER);
      if (!number) return fault("invalid value; strings must use double quotes");
      if (LONG.test(number) && BigInt(number) !== BigInt(Number(number)))
        return fault("this number is too long for browsers to store exactly; put it in quotes", start);
      wanted = "next";
    }
  }
}
