// STUB
/** Sends the saved campaign to one user. */
export function TestDialog(_: { campaignId: string; onClose: () => void }) {
  return null;
}
