import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { logOutBrowser } from "@/api/browserSession";
import { formatList } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Notice } from "@/ui/Notice";
import { isInMemory, KEEP_DAYS, removeRecord, type WorkRecord } from "./store";
import { useRecords } from "./useRecords";

export function LogoutDialog({ onClose }: { onClose: () => void }): ReactNode {
  const records = useRecords();
  const logout = useMutation({
    mutationFn: async (discarded: WorkRecord[]) => {
      await logOutBrowser();
      for (const record of discarded) removeRecord(record);
    },
  });
  const titles = [...new Set(records.map(({ title }) => `“${title}”`))];
  return (
    <Dialog
      title="Log out with unsaved work?"
      action={{ label: "Discard and log out", run: () => logout.mutate(records), isDangerous: true }}
      buttons={
        <Button disabled={logout.isPending} onClick={() => logout.mutate([])}>
          Keep and log out
        </Button>
      }
      mutation={logout}
      onClose={onClose}
    >
      {titles.length > 0 && <p className="user-text">You have unsaved changes to {formatList(titles)}.</p>}
      <p>
        This browser can keep them for your next login, for up to {KEEP_DAYS} days. On a shared computer, discard them.
      </p>
      {records.some(isInMemory) && (
        <Notice tone="warning">Some could not be stored, and are lost when this tab leaves the console.</Notice>
      )}
    </Dialog>
  );
}
