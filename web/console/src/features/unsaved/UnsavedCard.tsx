import { Trash2 } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { formatDateTime } from "@/lib/format";
import { IconButton } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Card } from "@/ui/Page";
import { chooseRecord } from "./choice";
import { isInMemory, KEEP_DAYS, removeRecord, type WorkRecord } from "./store";

export function UnsavedCard({ records }: { records: WorkRecord[] }): ReactNode {
  const [discarding, setDiscarding] = useState<WorkRecord | null>(null);
  function discard(record: WorkRecord): void {
    removeRecord(record);
    setDiscarding(null);
    document.getElementById("main")?.focus();
  }
  return (
    <Card title="Unsaved work" description={`Only this browser has it, for ${KEEP_DAYS} days after your last edit.`}>
      {records.map((record) => (
        <div key={record.name} className="heading">
          <div>
            <Link className="user-text" to={record.path} onClick={() => chooseRecord(record)}>
              Continue “{record.title}”
            </Link>
            <div className="muted small">
              Edited on {formatDateTime(record.editedAt)}
              {isInMemory(record) && (
                <span className="text-warning">. It is lost if you close or reload this tab.</span>
              )}
            </div>
          </div>
          <IconButton icon={Trash2} label={`Discard “${record.title}”`} onClick={() => setDiscarding(record)} />
        </div>
      ))}
      {discarding && (
        <Dialog
          title="Discard your changes?"
          action={{ label: "Discard", run: () => discard(discarding), isDangerous: true }}
          onClose={() => setDiscarding(null)}
        >
          Your unsaved changes to “{discarding.title}” will be lost.
        </Dialog>
      )}
    </Card>
  );
}
