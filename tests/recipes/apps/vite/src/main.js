import { changeUser, titleOf } from "../../session.js";
import { signedOut } from "./engage.ts";

const heading = document.querySelector("h1");

function navigate(path) {
  history.pushState(null, "", path);
  heading.textContent = titleOf(path);
}

addEventListener("engage-navigate", (event) => {
  event.preventDefault();
  navigate(event.detail.url);
});

addEventListener("click", (event) => {
  if (!event.target.matches("a")) return;
  event.preventDefault();
  navigate(event.target.pathname);
});

addEventListener("submit", async (event) => {
  event.preventDefault();
  const user = new FormData(event.target).get("user") ?? "";
  const path = await changeUser(user);
  if (user) return navigate(path);
  // There is no navigation, so only this call can remove the views.
  await signedOut();
  heading.textContent = titleOf(path);
});
