import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useCaller } from "@/api/caller";
import { api, bodyOf } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import { SampleLink } from "@/features/sample/SampleLink";
import { plural } from "@/lib/format";
import { scriptTag } from "@/lib/snippets";
import { CopyableText } from "@/ui/Button";
import { Notice } from "@/ui/Notice";
import { Loaded } from "@/ui/Page";

/** Shows the script tag, and whether any device is connected. */
export function InstallCheck(): ReactNode {
  const { public_url } = useCaller();
  const query = useQuery({
    queryKey: ["connections"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/connections", { signal })),
    refetchInterval: REFRESH_MS,
  });
  return (
    <div className="stack">
      <Loaded query={query}>
        {({ connections }) =>
          connections > 0 ? (
            <Notice tone="good">
              Engage is installed. {plural(connections, "device is", "devices are")} connected.
            </Notice>
          ) : (
            <Notice tone="neutral">Waiting for a device to connect. Add the script tag, then open your app.</Notice>
          )
        }
      </Loaded>
      <p className="muted">
        Add this tag to your pages once, for all campaigns. Serve <code>/engage-token</code> from your own server, and
        add your site's origin to <code>http.allowed_origins</code>. If users reach Engage at another URL, set{" "}
        <code>http.public_url</code>.
      </p>
      <CopyableText text={scriptTag('data-token-url="/engage-token"', public_url)} label="Copy script tag" />
      <SampleLink />
    </div>
  );
}
