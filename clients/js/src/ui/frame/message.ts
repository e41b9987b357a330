/**
 * Banners, toasts and modals: a title, a text, and up to two buttons.
 */
import { followLink, listen, make, redraw } from "./dom.ts";
import { isModified } from "../host-page/navigation.ts";
import type { Button, Message } from "../content/payload.ts";
import { button, content, cross, headline, logo, onPages, paragraph, picture, type Stage, type View } from "./view.ts";

export function createMessage({ subject, panel, speech: speechOf, over, openCampaign, beforeAction }: Stage): View {
  const payload = (): Message => subject.payload as Message;
  const buttons = () => (Array.isArray(payload().buttons) ? (payload().buttons ?? []).slice(0, 2) : []);
  // What has no other button can always be closed.
  const isClosable = (): boolean => payload().closable !== false || !buttons().length;

  const close = (): void => {
    if (!isClosable()) return;
    beforeAction?.();
    void subject.dismiss();
    over();
  };

  // A link in the text leaves the page without closing the view. A router may get the click before it bubbles.
  const onLink = (event: Event): void => void ((event.composedPath()[0] as Element).closest("a") && beforeAction?.());
  panel.element.addEventListener("click", onLink, { capture: true });
  listen(panel.element, "click", onLink);

  return {
    close,
    spot: onPages(subject),
    draw() {
      const { title, text, image } = payload();
      const speech = speechOf(payload());
      const name = speech.text(title);
      const click = (at: number, { does, request, href }: Button) => (event: Event) => {
        beforeAction?.();
        void subject[does === "dismiss" ? "dismiss" : "complete"]({ button: at + 1 });
        const opening = typeof request === "string" && openCampaign?.(request);
        // Leaving the page first would lose the request.
        const isLink = (event.composedPath()[0] as Element).closest("a:not([target])");
        if (opening && isLink && !isModified(event as MouseEvent)) {
          event.preventDefault();
          void opening.then(() => followLink(href));
        }
        over();
      };
      const all = buttons().map((one, at) => button(content(speech, one.text), at ? "quiet" : "", `button${at}`, click(at, one), one.href));
      // Without a title its text is what names it.
      const body = make("div", { class: name ? "body" : "body plain" }, logo(payload()), headline(speech, name ? title : text, !name), !!name && paragraph(speech, text), picture(speech, image));
      redraw(panel.element, false, make("div", { class: "line" }, body, make("div", { class: "foot" }, ...all), isClosable() && cross(speech, close)));
    },
  };
}
