// The session of the single-page apps.

let user = "";

/** Signs `next` in, or signs out if it is empty. Returns the path to navigate to. */
export async function changeUser(next) {
  await fetch("/session", { method: "POST", body: new URLSearchParams({ user: next }) });
  user = next;
  return user ? "/" : "/login";
}

export const titleOf = (path) => ({ "/": `Hello, ${user}`, "/reports": "Reports" })[path] ?? "Signed out";
