/**
 * Banners, toasts and modals: a title, a text, and up to two buttons.
 */
import { followLink, make, redraw } from "./dom.ts";
import { isModified } from "../host-page/navigation.ts";
import type { Button, Message } from "../content/payload.ts";
import { button, cross, headline, logo, onPages, paragraph, picture, type Stage, type View } from "./view.ts";

export function createMessage({ subject, panel, speech: speechOf, over, openCampaign }: Stage): View {
  const payload = (): Message => subject.payload as Message;
  const buttons = () => (Array.isArray(payload().buttons) ? (payload().buttons ?? []).slice(0, 2) : []);
  // What has no other button can always be closed.
  const isClosable = (): boolean => payload().closable !== false || !buttons().length;

  const close = (): void => {
    if (!isClosable()) return;
    void subject.dismiss();
    over();
  };

  return {
    close,
    spot: onPages(subject),
    draw() {
      const { title, text, image } = payload();
      const speech = speechOf(payload());
      const name = speech.text(title);
      const click = (at: number, { does, request, href }: Button) => (event: Event) => {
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
      const all = buttons().map((one, at) => button(speech.text(one.text), at ? "quiet" : "", `button${at}`, click(at, one), one.href));
      // Without a title its text is what names it.
      const body = make("div", { class: name ? "body" : "body plain" }, logo(payload()), headline(speech, name || text, !name), !!name && paragraph(speech, text), picture(speech, image));
      redraw(panel.element, false, make("div", { class: "line" }, body, make("div", { class: "foot" }, ...all), isClosable() && cross(speech, close)));
    },
  };
}
