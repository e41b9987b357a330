export default function WebhooksPage() {
  return null;
} // STUB
