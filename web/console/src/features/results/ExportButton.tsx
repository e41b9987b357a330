// STUB
/** Downloads a CSV export for spreadsheets, with progress, Cancel and errors. `payload` adds readable answer columns. */
export function ExportButton(_: {
  fileName: string;
  payload?: unknown;
  request: (signal: AbortSignal) => Promise<Response>;
}) {
  return null;
}
