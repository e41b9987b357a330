/**
 * Finds what a tour's card leaves free: the list or menu of its target, or the controls of the dialog that it is in.
 */
import { findControlsOf } from "../host-page/backdrop.ts";
import { controlledBy } from "../host-page/menus.ts";
import { pageVersion } from "../host-page/page-changes.ts";
import { type Box, isWithin, stackAt } from "../host-page/sight.ts";
import { closest, isFloating, isRendered } from "../host-page/target.ts";
import type { Control } from "./card-position.ts";

const LIST = "[role=listbox],[role=menu]";
const BUTTON = "a,button,[role=button],[type=submit],[type=button]";

/** A list opens within this distance of its control. */
const REACH = 16;

/** Returns the floating elements directly below and above the target. */
function floatingBeside(target: Element): Element[] {
  const { left, width, top, bottom } = target.getBoundingClientRect();
  return [bottom + REACH, top - REACH].flatMap((y) => {
    const hit = stackAt(left + width / 2, y).find((one) => !closest(one, ({ localName }) => localName === "engage-view"));
    const floating = closest(hit, isFloating);
    return floating && !isWithin(target, floating) ? floating : [];
  });
}

/** Returns the elements that the target, or a control in it, has expanded. */
function expandedBy(target: Element): Element[] {
  const control = target.closest("[aria-expanded=true]") ?? target.querySelector("[aria-expanded=true]");
  return control ? controlledBy(control) : [];
}

/**
 * Returns a function that measures the list that the target has opened, or else the menu around the target. The card may
 * cover that menu if the author has chosen a side.
 */
export function watchPopup(target: Element, hasSide: boolean): () => Box | undefined {
  // Some apps position all their panels absolutely, so a floating element counts only if it is new.
  const panels = floatingBeside(target).filter((one) => !isWithin(one, target) && !one.matches(LIST));
  const menu = hasSide ? null : target.closest(`${LIST},nav ul`);
  let popup: Element | undefined;
  let searchedVersion: number | undefined;
  return () => {
    if (searchedVersion !== pageVersion()) {
      searchedVersion = pageVersion();
      const candidates = [...expandedBy(target), ...floatingBeside(target).filter((one) => !panels.includes(one)), menu];
      popup = candidates.find((one): one is Element => !!one && isRendered(one));
    }
    return popup && isRendered(popup) ? popup.getBoundingClientRect() : undefined;
  };
}

/** Returns a function that measures the controls of a dialog. It searches again only after the page has changed. */
export function watchControls(): (dialog: Element) => Control[] {
  let searched: { readonly dialog: Element; readonly version: number; readonly controls: Element[] } | undefined;
  return (dialog) => {
    const version = pageVersion();
    if (searched?.dialog !== dialog || searched.version !== version) searched = { dialog, version, controls: findControlsOf(dialog) };
    return searched.controls.map((control) => ({ area: control.getBoundingClientRect(), isButton: control.matches(BUTTON) }));
  };
}
