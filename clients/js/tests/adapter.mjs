// Connects the bundle that the server embeds to the conformance suite in tests/conformance.

import { observe, serve } from "../../../tests/conformance/js-adapter.mjs";
import { connect } from "../../../web/generated/engage.js";

let engage;

await serve({
  async signIn({ url, getToken, storage }) {
    await engage?.close();
    engage = connect({ url, getToken, storage });
    observe(engage);
  },
  background: () => engage.disconnect(),
  foreground: () => engage.reconnect(),
});
