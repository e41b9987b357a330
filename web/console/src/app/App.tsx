import "./app.css";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, Suspense, useEffect, useRef } from "react";
import { useLocation } from "react-router";
import { CallerContext } from "@/api/caller";
import { api, bodyOf } from "@/api/client";
import { REFRESH_MS } from "@/api/queryClient";
import { isLoggedIn, useSession } from "@/api/session";
import { ClusterAlert, OtherNodeLinks } from "@/features/operations/ClusterAlert";
import { formatTime } from "@/lib/format";
import { Notice } from "@/ui/Notice";
import { Loaded, Loading } from "@/ui/Page";
import { AppRoutes } from "./AppRoutes";
import { ErrorBoundary } from "./ErrorBoundary";
import { Header } from "./Header";
import { Login } from "./Login";

const HEARTBEAT_TIMEOUT_MS = 6000;

export function App(): ReactNode {
  const session = useSession();
  return isLoggedIn(session) ? <Console /> : <Login hasExpired={session.hasExpired} />;
}

function Console(): ReactNode {
  // Polling detects a revoked key, an expired session, a changed role and a node that stopped responding.
  const caller = useQuery({
    queryKey: ["caller"],
    queryFn: () => bodyOf(api.GET("/v1/key", { signal: AbortSignal.timeout(HEARTBEAT_TIMEOUT_MS) })),
    refetchInterval: REFRESH_MS,
  });
  const { pathname } = useLocation();
  const main = useRef<HTMLElement>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: runs after each navigation
  useEffect(() => {
    if (main.current?.contains(document.activeElement)) return;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [pathname]);

  if (!caller.data) return <Loaded query={caller}>{() => null}</Loaded>;
  const isAdmin = caller.data.role === "admin";
  return (
    <CallerContext value={caller.data}>
      <Header />
      <main id="main" className="app-main stack" ref={main} tabIndex={-1}>
        {caller.isError && (
          <Notice tone="danger">
            <strong>The node has not responded since {formatTime(caller.dataUpdatedAt)}.</strong> The data shown is out
            of date. The console keeps retrying. {isAdmin && <OtherNodeLinks />}
          </Notice>
        )}
        {isAdmin && !caller.isError && <ClusterAlert />}
        <ErrorBoundary path={pathname}>
          <Suspense fallback={<Loading />}>
            <AppRoutes />
          </Suspense>
        </ErrorBoundary>
      </main>
    </CallerContext>
  );
}
