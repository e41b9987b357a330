import { expect, test } from "vitest";
import type { Campaign } from "@/api/types";
import { chooseTarget, type UploadTarget } from "./uploadTarget";

const choose = (name: string, ...ids: string[]): UploadTarget =>
  chooseTarget(
    name,
    ids.map((id) => ({ id }) as Campaign),
  );

test.each([
  "nps (1).json",
  "nps(12).json",
  "nps (1) (2).JSON",
  "nps copy.json",
  "nps copy 2.json",
  "nps - Copy (2).json",
  "nps - Kopie.json",
  "nps (3rd copy).json",
  "nps (Ann's conflicted copy 2026-01-05).json",
  "npsのコピー.json",
  "Copy of nps (1).json",
])("%s updates nps, or creates it", (name) => {
  expect(choose(name, "nps")).toEqual({ id: "nps", original: "nps", newId: "nps-2" });
  expect(choose(name)).toEqual({ id: "nps", newId: "nps" });
});

test.each(["nps-2", "nps 2", "nps_1", "nps-copy"])("%s keeps its ID, and only offers nps", (id) => {
  expect(choose(`${id}.json`, "nps")).toEqual({ id, original: "nps", newId: id });
  expect(choose(`${id}.json`, "nps", id).original).toBeUndefined();
});

test.each(["nps (2026)", "nps (EU)", "nps-2026", "photocopy", "(1)", "5%"])("%s is no copy", (id) => {
  expect(choose(`${id}.json`, "nps", "photo")).toEqual({ id, newId: id });
});

test("a campaign with the exact name comes first", () => {
  expect(choose("nps (1).json", "nps", "nps (1)")).toMatchObject({ id: "nps (1)", original: "nps" });
  expect(choose("nps-2 (1).json", "nps", "nps-2")).toMatchObject({ id: "nps-2", original: "nps-2" });
});
