import type { ReactNode } from "react";
import { TemplateGallery } from "@/features/content/TemplateGallery";
import { Page } from "@/ui/Page";

export default function TemplatesPage(): ReactNode {
  return (
    <Page title="New campaign" description="Choose a template. You can change everything before you launch it.">
      <TemplateGallery />
    </Page>
  );
}
