"use client";
import { fetchToken } from "@engage/client";
import { Engage } from "@engage/client/react";
import { useRouter } from "next/navigation";
import type { ReactNode } from "react";

const getToken = () => fetchToken("/api/engage-token");

export function Engagements({ url, user, children }: { url: string; user: string | null; children: ReactNode }) {
  const router = useRouter();
  return (
    <Engage url={url} user={user} getToken={getToken} views={{ navigate: (href) => router.push(href) }}>
      {children}
    </Engage>
  );
}
