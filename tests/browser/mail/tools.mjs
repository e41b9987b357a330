// A real mail-merge program (`mailmerge` from PyPI), and an SMTP server on loopback that keeps what it receives.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import PostalMime from "postal-mime";
import { SMTPServer } from "smtp-server";
import { home } from "../lib/process.mjs";

const run = promisify(execFile);
const pathOf = (relative) => fileURLToPath(new URL(relative, import.meta.url));

/** Installs the program under `target/` if it is missing, and returns its path. */
async function installMailmerge() {
  const script = "import pathlib, sys, tools; print(tools.python_tool('mailmerge', pathlib.Path(sys.argv[1])))";
  const { stdout } = await run("python3", ["-B", "-c", script, pathOf("requirements.txt")], { cwd: pathOf("../../outside") });
  return stdout.trim();
}

/** Sends a Jinja template with mail headers to each row of a CSV file. Returns the parsed emails that arrived. */
export async function sendMailing(template, csv) {
  const emails = [];
  const onData = (stream, _session, done) =>
    buffer(stream)
      .then((raw) => PostalMime.parse(raw))
      .then((email) => done(void emails.push(email)), done);
  const sink = new SMTPServer({ disabledCommands: ["AUTH", "STARTTLS"], disableReverseLookup: true, onData });
  await once(sink.listen(0, "127.0.0.1"), "listening");
  const folder = home();
  try {
    await writeFile(join(folder, "mailmerge_server.conf"), `[smtp_server]\nhost = 127.0.0.1\nport = ${sink.server.address().port}\n`);
    await writeFile(join(folder, "mailmerge_template.txt"), template);
    await writeFile(join(folder, "mailmerge_database.csv"), csv);
    await run(await installMailmerge(), ["--no-dry-run", "--no-limit"], { cwd: folder });
    return emails;
  } finally {
    sink.close();
    await rm(folder, { recursive: true });
  }
}
