/**
 * The component that shows banners, toasts, modals and surveys above the app.
 */
import { type ReactNode, useContext, useEffect, useRef, useState } from "react";
import { Platform } from "react-native";
import { useEngage } from "../../js/src/hooks.ts";
import { ProviderContext } from "./provider.tsx";
import { type RendererOptions, RendererView } from "./renderer-view.tsx";
import { createViewQueue, type OpenView, type ViewQueue } from "./view-queue.ts";

export type EngageViewsProps = RendererOptions;

/** Shows one view at a time, highest priority first. Render it last in the app's root, so that it covers the screen. */
export function EngageViews(props: EngageViewsProps): ReactNode {
  const engage = useEngage();
  const { screen, drafts } = useContext(ProviderContext);
  const [queue, setQueue] = useState<ViewQueue>();
  const [view, setView] = useState<OpenView>();
  const language = useRef(props.language);
  useEffect(() => {
    language.current = props.language;
  });
  useEffect(() => {
    // In a web build, react-native-webview only draws an error message.
    if (!drafts || Platform.OS === "web") return undefined;
    const created = createViewQueue(engage, drafts, setView, () => language.current);
    setQueue(created);
    engage.look();
    return created.stop;
  }, [engage, drafts]);
  useEffect(() => queue?.setScreen(screen), [queue, screen]);
  return view ? <RendererView key={view.key} view={view} {...props} /> : null;
}
