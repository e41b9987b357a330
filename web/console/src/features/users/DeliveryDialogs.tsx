import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import { EVENT_COLUMNS } from "@/features/outcomes/OutcomeTable";
import { CardTable } from "@/ui/CardTable";
import { Dialog } from "@/ui/Dialog";
import { Notice } from "@/ui/Notice";
import { Loaded } from "@/ui/Page";
import { refreshUsers, useUserQuery } from "./queries";

interface Props {
  user: string;
  id: string;
  onClose: () => void;
}

export function TimelineDialog({ user, id, onClose }: Props): ReactNode {
  const query = useUserQuery(user, `timeline ${id}`, ({ signal }) =>
    api.GET("/v1/users/{user}/engagements/{id}", { params: { path: { user, id } }, signal }),
  );
  const empty = "The timeline is no longer retained.";
  return (
    <Dialog title={`Timeline of ${id}`} isWide onClose={onClose}>
      <Loaded query={query}>
        {({ timeline }) => (
          <CardTable
            label="Timeline"
            columns={EVENT_COLUMNS}
            rows={timeline}
            rowKey={(_, index) => index}
            empty={empty}
          />
        )}
      </Loaded>
    </Dialog>
  );
}

export function WithdrawDialog({ user, id, onClose }: Props): ReactNode {
  const withdraw = useMutation({
    mutationFn: () => bodyOf(api.DELETE("/v1/users/{user}/engagements/{id}", { params: { path: { user, id } } })),
    onSuccess: ({ state }) => {
      void refreshUsers();
      if (state === "withdrawn") onClose();
    },
  });
  const action = {
    label: "Withdraw delivery",
    run: withdraw.mutate,
    isDangerous: true,
    isDisabled: withdraw.isSuccess,
  };
  return (
    <Dialog title={`Withdraw ${id}?`} onClose={onClose} mutation={withdraw} action={action}>
      <p>This delivery will be removed from the devices of {user}, and will no longer be offered.</p>
      {withdraw.data && <Notice>Nothing changed, because the delivery was already {withdraw.data.state}.</Notice>}
    </Dialog>
  );
}
