// A loopback proxy that forwards requests unchanged and records them. The SDKs do not expose their traffic.

import { once } from "node:events";
import { createServer, request } from "node:http";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";

/** Starts the proxy. Each entry of `exchanges` is `{gzip, bytes, status, body}`. `bytes` is the uncompressed size. */
export async function startRecorder(target) {
  const exchanges = [];
  const forward = async (incoming, outgoing) => {
    const sent = await buffer(incoming);
    const forwarded = request(target + incoming.url, { method: incoming.method, headers: incoming.headers, agent: false }).end(sent);
    const [response] = await once(forwarded, "response");
    const body = await buffer(response);
    const gzip = incoming.headers["content-encoding"] === "gzip";
    exchanges.push({ gzip, bytes: (gzip ? gunzipSync(sent) : sent).length, status: response.statusCode, body: JSON.parse(body) });
    outgoing.writeHead(response.statusCode, response.headers).end(body);
  };
  const server = createServer(forward).listen(0, "127.0.0.1");
  await once(server, "listening");
  const close = () => {
    server.close();
    server.closeAllConnections();
  };
  return { url: `http://127.0.0.1:${server.address().port}`, exchanges, close };
}
