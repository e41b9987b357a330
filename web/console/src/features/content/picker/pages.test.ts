import { expect, test } from "vitest";
import { guessVarying, patternOf } from "./pages";

test.each([
  ["/", "ann", "/"],
  ["/reports/annual", "ann", "/reports/annual"],
  ["/api/v2/two-factor-setup", "ann", "/api/v2/two-factor-setup"],
  ["/ann/website", "ann", "/*/*"],
  ["/Ann/website/issues/7", "ann", "/*/*/issues/*"],
  ["/@ann", "ann@example.com", "/*"],
  ["/people/ann%40example.com", "ann@example.com", "/people/*"],
  ["/pages/3/edit/", "ann", "/pages/*/edit/"],
  ["/topics/3/how-to-export", "ann", "/topics/*/*"],
  ["/projects/17-apollo/tasks/WEB-12", "ann", "/projects/*/tasks/*"],
  ["/d/0b9d3f6e-5c1a-4e7b-9f20-3a6c8d1e4b57", "ann", "/d/*"],
  ["/app/17#/teams/42", "ann", "/app/*#/teams/*"],
  ["/lab/tree/Untitled.ipynb", "ann", "/lab/tree/*"],
  ["/wiki/index.php", "ann", "/wiki/index.php"],
  ["/acme/settings", "u17", "/*/settings"],
])("%s, picked by %s, becomes %s", (page, user, pattern) => {
  expect(patternOf(page, guessVarying(page, user, ["acme"]))).toBe(pattern);
});
