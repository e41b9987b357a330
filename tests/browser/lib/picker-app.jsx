// A Tailwind page that uses the npm package. Its generated names change with every load, as they do with a deploy.

import * as Menu from "@radix-ui/react-dropdown-menu";
import { useId } from "react";
import { createRoot } from "react-dom/client";
import { Engage } from "../../../clients/js/dist/react.js";

const root = document.querySelector("#root");
sessionStorage.hash = sessionStorage.hash ? "qzRtk" : "abXcd";
const { hash } = sessionStorage;

function App() {
  return (
    <main className="grid justify-items-start gap-4 p-8">
      <nav className="flex gap-4">
        <a href="/reports" className="active underline">
          Reports
        </a>
      </nav>
      <button type="button" data-testid="export" className="export flex rounded bg-sky-700 p-2 text-white">
        <svg className="size-6" role="img" aria-label="Icon">
          <circle cx="12" cy="12" r="8" fill="white" />
        </svg>
        Export
      </button>
      <input id={useId()} name="query" aria-label="Search" className="border" />
      <section id="plan">
        <Menu.Root>
          <Menu.Trigger className={`Plan_button__${hash} css-${hash.toLowerCase()} ${hash}`}>Upgrade</Menu.Trigger>
        </Menu.Root>
      </section>
      <button type="button" disabled className="pointer-events-none opacity-50 archive">
        Archive
      </button>
      <ul>
        <li>First</li>
        <li className="font-bold italic md:px-2">Second</li>
      </ul>
      <iframe title="Chart" className="border" />
      <Engage url={root.dataset.url} token={root.dataset.token} />
    </main>
  );
}

createRoot(root, { identifierPrefix: hash }).render(<App />);
