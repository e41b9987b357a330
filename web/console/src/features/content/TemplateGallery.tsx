import "./content.css";
import {
  AppWindow,
  Bell,
  Braces,
  DoorOpen,
  Feather,
  Gauge,
  ListChecks,
  Mail,
  Megaphone,
  MessageSquare,
  Signpost,
  Star,
  Target,
  Vote,
  Wrench,
} from "lucide-react";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { TEMPLATE_GROUPS } from "./templates";

const ICONS: Record<string, ReactNode> = {
  nps: <Gauge />,
  csat: <Star />,
  ces: <Feather />,
  poll: <Vote />,
  fit: <Target />,
  cancellation: <DoorOpen />,
  feedback: <MessageSquare />,
  email: <Mail />,
  banner: <Megaphone />,
  maintenance: <Wrench />,
  toast: <Bell />,
  modal: <AppWindow />,
  tour: <Signpost />,
  checklist: <ListChecks />,
  custom: <Braces />,
};

/** Links to the editor for each template, under `h2` headings. */
export function TemplateGallery(): ReactNode {
  return Object.entries(TEMPLATE_GROUPS).map(([group, templates], index) => (
    <div key={group} className="stack">
      <h2>{group}</h2>
      <div className="content-templates" style={{ color: `var(--series-${index + 1})` }}>
        {templates.map(({ id, label, description }) => (
          <Link key={id} className="card" to={`/new?template=${id}`}>
            {ICONS[id]}
            <strong>{label}</strong>
            <p className="muted small">{description}</p>
          </Link>
        ))}
      </div>
    </div>
  ));
}
