// STUB
export function AddUsersDialog(_: { campaignId: string; onClose: () => void }) {
  return null;
}
