/**
 * Gives each test of the importing file a new world and a new browser.
 */
import { afterEach, beforeEach } from "node:test";
import { Browser } from "./browser.ts";
import { World } from "./setup.ts";

export let world: World;
export let browser: Browser;

/** Replaces the browser for the rest of the test. */
export function resetBrowser(features?: ConstructorParameters<typeof Browser>[2]): void {
  browser = new Browser(world.clock, world.environment, features);
}

beforeEach(() => {
  world = new World();
  resetBrowser();
});
afterEach(() => world.end());
