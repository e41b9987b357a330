// People who have a campaign on their screens, and answer it as a client does: step by step, with all data so far.

import { Member } from "./crowd.mjs";
import { token } from "./tokens.mjs";
import { until } from "./wait.mjs";

const DEVICE = "phone";

export class People {
  #node;
  #members = new Map();
  #tags = new Map();

  constructor(node) {
    this.#node = node;
  }

  /** Sets the tags of a user's token. Call it before the user's first answer. */
  setTags(user, tags) {
    this.#tags.set(user, tags);
  }

  /** Somebody does so many steps of a campaign, and says this. They come first, where they were not there. */
  answer(user, id, step, data) {
    return this.#say(user, id, { type: "ack", step, data });
  }

  /** Somebody closes it. */
  dismiss(user, id) {
    return this.#say(user, id, { type: "dismiss" });
  }

  disconnect(user) {
    this.#members.get(user).close();
    this.#members.delete(user);
  }

  close() {
    for (const member of this.#members.values()) member.close();
  }

  async #say(user, id, message) {
    const tags = this.#tags.get(user);
    if (!this.#members.has(user)) this.#members.set(user, await Member.join(this.#node, user, { device: DEVICE, acks: false, tags }));
    await until(`${user} is offered ${id}`, () => this.#members.get(user).offered.includes(id));
    const { body: delivery } = await this.#node.api.call("GET", `/v1/users/${user}/engagements/${id}`);
    const body = JSON.stringify({ token: token(user, { tags }), device: DEVICE, messages: [{ ...message, id, window: delivery.window }] });
    const answer = await fetch(`${this.#node.url}/v1/messages`, { method: "POST", body });
    if (!answer.ok) throw new Error(`${user} was answered ${answer.status}: ${await answer.text()}`);
  }
}
