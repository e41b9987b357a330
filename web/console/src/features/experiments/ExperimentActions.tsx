import { useMutation } from "@tanstack/react-query";
import { Trophy } from "lucide-react";
import { type ReactNode, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { useCaller } from "@/api/caller";
import { api } from "@/api/client";
import type { Campaign } from "@/api/types";
import { isEditable } from "@/features/history/stored";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import type { Experiment, VariantResult } from "./queries";

interface Props {
  campaign: Campaign;
  experiment: Experiment;
}

/** Returns the variants that can win, best first. */
function candidatesOf({ campaign, experiment }: Props): VariantResult[] {
  const canWin = ({ id }: VariantResult): boolean =>
    campaign.variants?.some((variant) => variant.id === id && !variant.control) ?? false;
  return experiment.variants.filter(canWin).sort((one, other) => (other.difference ?? 0) - (one.difference ?? 0));
}

export function ShipWinnerButton(props: Props): ReactNode {
  const [isOpen, setIsOpen] = useState(false);
  const { campaign, experiment } = props;
  const canShip = useCaller().canEdit && isEditable(campaign) && !campaign.draft && !experiment.winner;
  if (!canShip || candidatesOf(props).length === 0) return null;
  return (
    <>
      <Button onClick={() => setIsOpen(true)}>
        <Trophy /> Ship winner
      </Button>
      {isOpen && <WinnerDialog {...props} onClose={() => setIsOpen(false)} />}
    </>
  );
}

function WinnerDialog({ onClose, ...props }: Props & { onClose: () => void }): ReactNode {
  const { campaign, experiment } = props;
  const candidates = candidatesOf(props);
  function isProven(candidate: string): boolean {
    const others = experiment.variants.filter(({ id }) => id !== candidate);
    if (candidate === experiment.baseline) return others.every(({ verdict }) => verdict === "worse");
    return candidates.some(({ id, verdict }) => id === candidate && verdict === "better");
  }
  // Shipping is permanent, so a default needs evidence.
  const obvious = candidates.length === 1 ? candidates[0] : candidates.find(({ id }) => isProven(id));
  const [winner, setWinner] = useState(obvious?.id ?? "");
  const ship = useMutation({
    mutationFn: () => api.PATCH("/v1/campaigns/{id}", { params: { path: { id: campaign.id } }, body: { winner } }),
    onSuccess: () => refreshCampaigns().then(onClose),
  });
  const options = candidates.map(({ id }) => [id, id] as const);
  const label = winner ? `Ship variant ${winner}` : "Ship variant";
  const action = { label, run: ship.mutate, isDangerous: true, isDisabled: !winner };
  return (
    <Dialog title="Ship a winner?" onClose={onClose} mutation={ship} action={action}>
      <Select
        label="Winner"
        value={winner}
        options={winner ? options : [["", "Choose a variant"], ...options]}
        onChange={setWinner}
      />
      {winner && !isProven(winner) && (
        <Notice tone="warning">The results do not show that this variant converts better.</Notice>
      )}
      <p>
        Everyone who has not seen the campaign gets this variant, including any control group. The results no longer
        change. <strong>This is permanent.</strong>
      </p>
    </Dialog>
  );
}
