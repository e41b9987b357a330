// Connects the bundle that the server embeds to the conformance suite in tests/conformance.

import { observe, serve } from "../../../tests/conformance/js-adapter.mjs";
import { connect } from "../../../web/generated/engage.js";

let engage;
let when = () => true;

await serve({
  extensions: ["notices", "hold_back", "quotas", "requests", "events", "deferral"],
  async signIn({ url, getToken, storage }) {
    await engage?.close();
    engage = connect({ url, getToken, storage, when: (delivery) => when(delivery) });
    observe(engage);
  },
  setWhen(next) {
    when = next;
    engage.look();
  },
  background: () => engage.disconnect(),
  foreground: () => engage.reconnect(),
});
