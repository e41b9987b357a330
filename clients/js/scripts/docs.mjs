/**
 * Writes docs/api.md from the types and the comments in them. `--check` writes nothing, and fails where the committed one is another.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as ts from "typescript/ast";
import { API } from "typescript/sync";

const root = fileURLToPath(new URL("..", import.meta.url));
using compiler = new API();
const TARGET = `${root}docs/api.md`;
const ENTRIES = [
  { title: "@engage/client", files: ["types.ts", "users/fetch-token.ts"] },
  { title: "@engage/client/ui", files: ["ui/start.ts"] },
  { title: "@engage/client/react", files: ["react.ts", "hooks.ts"] },
  { title: "@engage/client/visitors", files: ["visitors.ts"] },
  { title: "@engage/client/testing", files: ["fake/server.ts", "fake/node.ts", "fake/records.ts", "fake/events.ts"] },
];
/** Of the testing entry these are shown; the rest of its files is nobody's business. */
const TESTING = ["FakeServer", "FakeOptions", "Engagement", "Requestable", "Stored", "Connection", "TrackedEvent"];

const commentOf = (node) =>
  ts
    .getJSDocCommentsAndTags(node)
    .filter(ts.isJSDoc)
    .map((doc) => ts.getTextOfJSDocComment(doc.comment) ?? "")
    .join(" ")
    .replace(/\{@link ([\w.]+)\s*\}/g, "`$1`")
    .replace(/\s+/g, " ")
    .trim();

const codeOf = (node, source) => node.getText(source).replace(/\/\*\*[\s\S]*?\*\//g, "").replace(/\breadonly /g, "").replace(/\s+/g, " ").replace(/;$/, "").trim();

const isShown = (member) => !member.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword) && !ts.isConstructorDeclaration(member);

/** The signature of a method of a class, without its body. */
function signatureOf(member, source) {
  if (!member.body) return codeOf(member, source).replace(/ = .*$/, "");
  const text = source.text.slice(member.getStart(source), member.body.getStart(source));
  return text.replace(/\breadonly |\bget /g, "").replace(/\s+/g, " ").trim();
}

function membersOf(node, source) {
  const rows = node.members.filter(isShown).map((member) => `| \`${signatureOf(member, source).replaceAll("|", "\\|")}\` | ${commentOf(member)} |`);
  return rows.length ? ["| Member | Description |", "|---|---|", ...rows, ""] : [];
}

function sectionOf(node, source) {
  const name = node.name?.text ?? "";
  const lines = [`### ${name}`, "", commentOf(node).replace(/(.{1,120})(?: |$)/g, "$1\n").trimEnd(), ""];
  if (ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node)) {
    const base = node.heritageClauses?.flatMap(({ types }) => types.map((type) => type.getText(source))).filter((type) => type !== "Error");
    return [...lines, ...(base?.length ? [`Extends \`${base.join("`, `")}\`.`, ""] : []), ...membersOf(node, source)];
  }
  if (ts.isTypeAliasDeclaration(node)) return [...lines, "```ts", codeOf(node.type, source).replace(/^\| /, ""), "```", ""];
  const text = source.text.slice(node.getStart(source), node.body.getStart(source)).replace(/^export /, "");
  return [...lines, "```ts", text.trim(), "```", ""];
}

function entryOf({ title, files }) {
  const lines = [`## ${title}`, ""];
  if (title === "@engage/client") lines.push("### connect", "", "Creates a client. It connects once it has a listener or tracks an event, and reconnects until it is closed.", "", "```ts", "connect(options: Options): Engage", "```", "");
  for (const file of files) {
    const text = readFileSync(`${root}src/${file}`, "utf8");
    using parsed = compiler.createSourceFile(`${root}src/${file}`, text);
    const source = parsed.sourceFile;
    for (const node of source.statements) {
      const isExported = node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
      const name = node.name?.text ?? "";
      const isWanted = title.endsWith("testing") ? TESTING.includes(name) : name !== "Connect";
      if (isExported && name && isWanted) lines.push(...sectionOf(node, source));
    }
  }
  return lines;
}

const text = ["# API reference", "", "Generated from the doc comments by `npm run docs`. Do not edit.", "", ...ENTRIES.flatMap(entryOf)].join("\n").replace(/\n{3,}/g, "\n\n").trimEnd() + "\n";
if (process.argv.includes("--check")) {
  if (readFileSync(TARGET, "utf8") !== text) throw new Error("docs/api.md is out of date; hint: run npm run docs");
} else {
  mkdirSync(`${root}docs`, { recursive: true });
  writeFileSync(TARGET, text);
}
