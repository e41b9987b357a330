// The node's messages use the terms of the API. The console has its own names for the same things.

const TERMS: [RegExp, string][] = [
  [/^`audience\.match` for (campaign `[^`]+`)/g, "The rule about $1"],
  [/^`audience\.match` /g, "The audience "],
  [/`answer\.([^`]+)`/g, "the answer to question `$1`"],
  [/add the question to that campaign's `remember`/g, "edit that campaign, and select the question under Follow-ups"],
  [/set the stop's `href`/g, "fill in “Address to open”"],
  [/set its `on_request`/g, "let users open it, under its Timing"],
  [/\bnames the campaign `/g, "opens the campaign `"],
  [/\bdeliveries that settled earlier\b/g, "users who finished it earlier"],
  [/\bToken tag/g, "Login detail"],
  [/\btoken tag/g, "login detail"],
  [/\battribute or tag\b/g, "attribute or login detail"],
  [/^the tag /g, "the login detail "],
  [/\bno sampled user\b/g, "no user in the estimate"],
  [/, which `tags` does not read; use `match`/g, ", so choose “Users who match rules”"],
  [/test them with `match`/g, "test those attributes in the audience's rules"],
  [/\banother engagement\b/g, "another campaign or message"],
  [/\ban engagement with\b/g, "a message with"],
  [/\bthe ledger of the user's shard\b/g, "the server's memory for this user"],
  [/`partial_after`/g, "“Post unfinished responses after”"],
  [/\ban RFC 3339 date\b/g, "a date such as 2027-01-31"],
];

export function inPlainWords(message: string): string {
  return TERMS.reduce((text, [term, words]) => text.replace(term, words), message);
}
