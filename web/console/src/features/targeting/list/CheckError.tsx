import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { hasStatus, isTransient } from "@/api/errors";
import { Button } from "@/ui/Button";
import { ErrorNotice } from "@/ui/Notice";

/** Shows why a list could not be checked. Such a query never reloads automatically, so this offers a retry. */
export function CheckError({ query: { error, refetch } }: { query: UseQueryResult }): ReactNode {
  return (
    <>
      <ErrorNotice error={error} />
      {(isTransient(error) || hasStatus(error, 429)) && <Button onClick={() => refetch()}>Check again</Button>}
    </>
  );
}
