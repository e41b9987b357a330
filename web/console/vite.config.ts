import { fileURLToPath } from "node:url";
import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";
import browsers from "../../clients/js/browsers.json" with { type: "json" };

const node = { target: process.env.ENGAGE_URL ?? "http://127.0.0.1:7400", changeOrigin: true };

export default defineConfig({
  plugins: [react()],
  base: "./",
  resolve: { alias: { "@": fileURLToPath(new URL("src", import.meta.url)) } },
  server: { proxy: { "/v1": node, "/sso": node, "/session": node, "/engage-ui.js": node } },
  build: {
    target: Object.entries(browsers).map((browser) => browser.join("")),
    outDir: "../generated/console",
    emptyOutDir: true,
    assetsDir: "",
    cssCodeSplit: false,
    license: { fileName: "licenses.txt" },
    modulePreload: { polyfill: false },
  },
  experimental: {
    // The page is `/console` and its files are below it. Relative URLs also work behind a proxy's path prefix.
    renderBuiltUrl: (name, { hostType }) => (hostType === "html" ? `console/${name}` : { relative: true }),
  },
});
