import { useEffect, useState } from "react";
import { api, bodyOf, NODE_URL } from "@/api/client";

/** The client's state. `reason` explains why it is waiting or closed. */
export interface ClientState {
  name: "connecting" | "open" | "waiting" | "closed";
  reason?: string;
}

interface Client {
  on: (event: "state", listener: (state: ClientState) => void) => () => void;
  close: () => Promise<void>;
}

interface Views {
  connect: (options: {
    url: string;
    getToken: () => Promise<string>;
    storage: "memory";
    maxInFlight: number;
  }) => Client;
  show: (client: Client) => { stop: () => void };
}

const getToken = async (): Promise<string> => (await bodyOf(api.POST("/v1/sample-token"))).token;

/** Starts the client and views that the script tag would start. Returns a function that stops them. */
function start({ connect, show }: Views, onState: (state: ClientState) => void): () => void {
  // Stored acks would bring back the answers of a sample user who was reset.
  const client = connect({ url: NODE_URL.href.slice(0, -1), getToken, storage: "memory", maxInFlight: 256 });
  const stopListening = client.on("state", onState);
  const views = show(client);
  return () => {
    stopListening();
    views.stop();
    void client.close();
  };
}

/** Shows the sample user's engagements while the component is mounted. */
export function useSampleClient(): ClientState {
  const [state, setState] = useState<ClientState>({ name: "connecting" });
  useEffect(() => {
    let isMounted = true;
    let stop: (() => void) | undefined;
    import(/* @vite-ignore */ new URL("engage-ui.js", NODE_URL).href).then(
      (views: Views) => {
        if (isMounted) stop = start(views, setState);
      },
      () => setState({ name: "closed", reason: "the views could not be loaded; hint: reload the page" }),
    );
    return () => {
      isMounted = false;
      stop?.();
    };
  }, []);
  return state;
}
