import { useMutation } from "@tanstack/react-query";
import { LogOut } from "lucide-react";
import { type ReactNode, useEffect } from "react";
import { Link, NavLink, useLocation } from "react-router";
import { logOutBrowser } from "@/api/browserSession";
import { useCaller } from "@/api/caller";
import { NODE_URL } from "@/api/client";
import { listRecords } from "@/features/unsaved/store";
import { readStored, writeStored } from "@/lib/storage";
import { Button, IconButton } from "@/ui/Button";
import { Badge, Notice } from "@/ui/Notice";
import icon from "./icon.svg";

/** The sample page joins the navigation once this tab has opened it. */
const SAMPLE_OPENED = "engage-sample-opened";

export function Header(): ReactNode {
  const { name, role, manual_url, isAdmin, canEdit } = useCaller();
  const logout = useMutation({
    // Unsaved work needs a decision first. Its dialog is too large for the first page.
    mutationFn: async () => {
      if (listRecords(name).length > 0) return import("@/features/unsaved/LogoutDialog");
      await logOutBrowser();
      return null;
    },
  });
  const { pathname } = useLocation();
  const isOperations = /^\/(overview|nodes|shards)/.test(pathname);
  const isSample = pathname === "/sample";
  useEffect(() => {
    if (isSample) writeStored(SAMPLE_OPENED, "true");
  }, [isSample]);
  return (
    <header className="app-header">
      <Button className="visually-hidden" onClick={() => document.getElementById("main")?.focus()}>
        Skip to content
      </Button>
      <Link className="brand" to="/campaigns">
        <img src={icon} alt="" width={30} height={30} />
        <span>
          <strong>Engage</strong> <span className="muted small">{NODE_URL.host + NODE_URL.pathname.slice(0, -1)}</span>
        </span>
      </Link>
      <nav className="tabs" aria-label="Main">
        <NavLink to="/campaigns">Campaigns</NavLink>
        <NavLink to="/users">Users</NavLink>
        <NavLink to="/outcomes">Outcomes</NavLink>
        {isAdmin && (
          <>
            <Link to="/overview" aria-current={isOperations}>
              Operations
            </Link>
            <NavLink to="/webhooks">Webhooks</NavLink>
            <NavLink to="/audit">Audit log</NavLink>
          </>
        )}
        {canEdit && <NavLink to="/settings">Team settings</NavLink>}
        {isAdmin && (isSample || readStored(SAMPLE_OPENED)) && <NavLink to="/sample">Sample page</NavLink>}
        {manual_url && (
          <a href={manual_url} target="_blank" rel="noreferrer">
            Manual
          </a>
        )}
      </nav>
      <div className="row account">
        <span className="visually-hidden">Logged in as</span> {name} <Badge>{role}</Badge>
        <IconButton icon={LogOut} label="Log out" onClick={() => logout.mutate()} />
        {logout.isError && <Notice tone="danger">Logging out failed. Try again.</Notice>}
        {logout.data && <logout.data.LogoutDialog onClose={logout.reset} />}
      </div>
    </header>
  );
}
