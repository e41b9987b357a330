/**
 * Tracks whether the keyboard is open for a field of the app or of a view.
 */
import { useEffect, useState } from "react";
import { Keyboard, TextInput } from "react-native";

/** Android sends no event when the focus moves while the keyboard stays open. */
const FOCUS_CHECK_MS = 200;

type KeyboardOwner = "app" | "view";

const findOwner = (): KeyboardOwner => (TextInput.State.currentlyFocusedInput() ? "app" : "view");

/** Returns undefined while the keyboard is closed. */
export function useKeyboardOwner(): KeyboardOwner | undefined {
  const [owner, setOwner] = useState<KeyboardOwner>();
  useEffect(() => {
    let timer: ReturnType<typeof setInterval> | undefined;
    const setOpen = (isOpen: boolean): void => {
      clearInterval(timer);
      if (isOpen) timer = setInterval(() => setOwner(findOwner()), FOCUS_CHECK_MS);
      setOwner(isOpen ? findOwner() : undefined);
    };
    const subscriptions = [
      Keyboard.addListener("keyboardWillShow", () => setOpen(true)),
      Keyboard.addListener("keyboardDidShow", () => setOpen(true)),
      Keyboard.addListener("keyboardDidHide", () => setOpen(false)),
    ];
    return () => {
      clearInterval(timer);
      for (const subscription of subscriptions) subscription.remove();
    };
  }, []);
  return owner;
}
