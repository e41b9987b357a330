/**
 * The survey page finds its token and answer in addresses that mail tools have changed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatAddress, readAddress } from "../src/page/address.ts";

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url");
const SHORT = `${encode({ v: 2 })}.${encode({ sub: "ann" })}.${"s-_".repeat(7)}A`;
const RELEASED = `${encode({ typ: "engage-link+jwt", alg: "HS256" })}.${encode({ sub: "ann" })}.${"s-_".repeat(14)}A`;
const OTHER_JWT = `${encode({ alg: "HS256" })}.${encode({ sub: "tracker" })}.${"x".repeat(43)}`;

const ANSWERS: readonly (readonly [rest: string, answer?: string])[] = [
  ["#T"],
  ["/#T"],
  ["#T?utm_source=mail&utm_medium=email"],
  ["#T&utm_source=mail"],
  ["#T)."],
  ["#Tutm_source=mail"],
  [`?id=${OTHER_JWT}#T`],
  ["?my_answer=9#T"],
  ["?answer=9.5#T"],
  ["%23T"],
  ["%252523T%253Futm%253D100%"],
  ["?answer=9#T", "9"],
  ["?answer=very_good#T", "very_good"],
  ["?answer=9?utm_source=mail#T", "9"],
  ["?utm_source=mail&amp;answer=10#T", "10"],
  ["?utm_source=mail?answer=0#T", "0"],
  ["#T?answer=9", "9"],
  ["?answer=9%23T", "9"],
  ["%3Fanswer%3D9%23T%26utm%3D1", "9"],
];

test("a link is found wherever a tool has put it", () => {
  for (const token of [SHORT, RELEASED]) {
    for (const [rest, answer] of ANSWERS) assert.deepEqual(readAddress(rest.replace("T", token)), { token, answer }, rest);
    assert.deepEqual(readAddress(`#${token.replaceAll(".", "%2E").replaceAll("_", "%5f")}`), { token, answer: undefined });
  }
});

test("a public survey keeps its ID", () => {
  for (const campaign of ["nps", "ä 100% a/b?"]) {
    const address = { campaign, answer: "9" };
    assert.deepEqual(readAddress(formatAddress(address)), address);
  }
  assert.deepEqual(readAddress("/nps/?utm_source=mail"), { campaign: "nps", answer: undefined });
});

test("a clipped link or another address names no survey", () => {
  for (const rest of ["", "/", "#", "#{{survey_token}}", `#${SHORT.slice(0, -1)}`, "/%23eyJ2", "/a/b", "/%ff"]) {
    assert.equal(readAddress(rest), undefined, rest);
  }
});
