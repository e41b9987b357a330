import "./lib/arrayPolyfills";
import "./ui/base.css";
import "./ui/components.css";
import "./ui/print.css";
import { CSPProvider } from "@base-ui/react/csp-provider";
import { QueryClientProvider } from "@tanstack/react-query";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { HashRouter } from "react-router";
import { redeemLoginLink } from "./api/loginLink";
import { queryClient } from "./api/queryClient";
import { App } from "./app/App";

const app = (
  <StrictMode>
    <CSPProvider disableStyleElements>
      <QueryClientProvider client={queryClient}>
        {/* Inputs that keep their value in the URL need synchronous updates. */}
        <HashRouter useTransitions={false}>
          <App />
        </HashRouter>
      </QueryClientProvider>
    </CSPProvider>
  </StrictMode>
);

void redeemLoginLink().then(() => createRoot(document.getElementById("root") as HTMLElement).render(app));
