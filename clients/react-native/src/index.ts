/**
 * The Engage SDK for React Native.
 */
export { useDeliveries, useEngage, useEngageState, useNotices, useShown, useTrack } from "../../js/src/hooks.ts";
export type { Confirmed, Delivery, Engage, EngageError, Notice, RequestResult, State, Store, WithdrawReason } from "../../js/src/types.ts";
export type { Answer, Answers } from "../../js/src/ui/drafts/answers.ts";
export type { Button, Message, Next, Question, Slot, Survey, Texts } from "../../js/src/ui/content/payload.ts";
export { isRenderable, type RenderablePayload } from "../../js/src/webview/bridge.ts";
export { EngageProvider, type EngageProviderProps } from "./provider.tsx";
export type { MmkvStore } from "./storage.ts";
export { EngageViews, type EngageViewsProps } from "./views.tsx";
