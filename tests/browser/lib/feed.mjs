// A feed of outcomes in memory, for tests of how the console reads one: each shard has a log of its own, and some of what was first in it may be gone.

import { Refused } from "../../../web/console/api.js";
import { cursorAt, positions } from "../../../web/console/cursor.js";

/** An API with such a feed. `logs`: for each shard its outcomes, oldest first; `gone`: how many of each are no longer kept. */
export class Feed {
  /** How often it was read, and how many outcomes it gave. */
  calls = 0;
  given = 0;

  constructor(logs, gone = logs.map(() => 0)) {
    this.logs = logs;
    this.gone = gone;
  }

  async feedEnd() {
    return cursorAt(this.logs.map((log) => log.length));
  }

  async get(path) {
    const { searchParams: fields } = new URL(path, "http://feed");
    this.calls += 1;
    const places = fields.has("after") ? positions(fields.get("after")) : [...this.gone];
    if (places.some((place, shard) => place < this.gone[shard])) {
      const lost = this.gone.reduce((sum, gone, shard) => sum + Math.max(0, gone - places[shard]), 0);
      const oldest = this.gone.map((gone, shard) => Math.max(gone, places[shard]));
      throw new Refused(410, { code: "cursor_expired", oldest: cursorAt(oldest), gone: lost });
    }
    const outcomes = this.#page(places, fields);
    this.given += outcomes.length;
    return { outcomes, cursor: cursorAt(places), more: places.some((place, shard) => place < this.logs[shard].length) };
  }

  #page(places, fields) {
    const outcomes = [];
    const isWanted = (one) => ["id", "user", "outcome"].every((name) => !fields.has(name) || fields.get(name).split(",").includes(one[name]));
    while (outcomes.length < Number(fields.get("limit"))) {
      const ready = this.logs.map((log, shard) => ({ shard, one: log[places[shard]] })).filter(({ one }) => one);
      if (ready.length === 0) break;
      const { shard, one } = ready.reduce((first, other) => (other.one.at < first.one.at ? other : first));
      places[shard] += 1;
      const cursor = `${shard}-${places[shard]}.${cursorAt(places).split(".")[1]}`;
      if (isWanted(one)) outcomes.push({ ...one, cursor });
    }
    return outcomes;
  }
}
