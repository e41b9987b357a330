/**
 * Chooses the token of the connection that a browser's tabs share. Its tags are the device's, so it must have the claims
 * of the tab in use.
 *
 * Each tab reports its claims. If those of the tab in use differ from the connection's, the device *switches*:
 * 1. It asks that tab for a fresh token. Events, requests, new views and answers under other claims wait from now on.
 * 2. It waits until the earlier answers are confirmed, because a response records the device's tags.
 * 3. It sends the token.
 * 4. It also reconnects if a tab has got an offer that was made under other claims than its own, or if the tags have
 *    changed while an offer waits. A renewal has no response, so only `caught_up` shows that the server has withdrawn
 *    what no longer matches.
 */
import type { Line } from "../connection/line.ts";
import type { Found } from "../platform/environment.ts";
import { type Presence, type Rejection, UNKNOWN_CLAIMS } from "../protocol/hub.ts";
import type { Outbox } from "../protocol/outbox.ts";
import { claimsOf, lastingClaimsOf, tagsOf } from "../protocol/token.ts";
import { type Key, keyOf } from "../protocol/wire.ts";
import type { DeviceEvents } from "./device-types.ts";
import type { Screen } from "./screen.ts";
import type { Session } from "./session.ts";

/** How long a tab has to return a token. A page load also takes less than this. */
const WAIT_MS = 10_000;

/** The parts of the device that the choice depends on. */
export interface TokenChoiceHost extends Pick<DeviceEvents, "tell" | "inheritedClaims"> {
  readonly session: Session;
  currentLine(): Line;
  currentScreen(): Screen;
  currentOutbox(): Outbox;
  /** Called when a switch has begun or ended, or a wait is over. */
  onProgress(): void;
}

export interface TokenChoice {
  isSwitching(): boolean;
  /** Takes the token that the leader has fetched for its connection. `isRejected` refers to the previous one. */
  propose(token: string, isRejected: boolean): void;
  /** The server has rejected the token of the connection. The tab that it came from learns that when it is asked again. */
  noteRejection(code: string, reason: string): void;
  /** Whether a token has the claims of the connection. */
  hasCurrentClaims(token: string): boolean;
  /** Call it after the screen has recorded the presence. `claimsBefore` are those that the tab had reported before. */
  observe(tab: string, presence: Presence, claimsBefore: string | undefined): void;
  noteOffer(tab: string): void;
  /** Call it before the outbox gets an ack or a dismissal from `tab`. */
  noteAnswer(tab: string, key: Key): void;
  /** Whether a delivery's answers wait for the next token, because they were given under other claims. */
  holdsAnswers(key: Key): boolean;
  releaseAnswers(): void;
  /** Takes the next step, if one is due. */
  advance(): void;
  claims(): string | undefined;
  reset(): void;
}

export function createTokenChoice({ now, setTimeout, clearTimeout }: Found, host: TokenChoiceHost): TokenChoice {
  const { session, currentLine, currentScreen, currentOutbox } = host;
  /** The claims of `session.bearer`. Undefined until the line has a token. */
  let current: string | undefined;
  /** The leader's own token, which the line gets if the tab in use returns none. */
  let proposed: string | undefined;
  /** The token that the line gets next. */
  let chosen: string | undefined;
  let askedTab: string | undefined;
  let rejection: Rejection | undefined;
  let timer: unknown;
  let hasForeignOffer = false;
  let wasSwitching = false;
  /** The deliveries whose answers wait for the next token, by key. */
  const heldKeys = new Set<string>();

  const tabInUse = () => currentScreen().tabs.get(currentScreen().active() as string);

  /** A tab of 0.8.0 reports no claims. */
  const differs = (claims: string | undefined): boolean => current !== undefined && claims !== undefined && claims !== current;

  /** A hidden tab starts no switch, unless its app has announced one. */
  const needsSwitch = (): boolean => {
    const tab = tabInUse();
    return differs(tab?.claims) && (!!tab?.visible || tab?.claims === UNKNOWN_CLAIMS);
  };

  const isSwitching = (): boolean => !!chosen || needsSwitch();

  const holdsAnswers = (key: Key): boolean => heldKeys.has(keyOf(key));

  const stopWaiting = (): void => {
    clearTimeout(timer as never);
    timer = askedTab = proposed = undefined;
  };

  const startTimer = (): void => {
    clearTimeout(timer as never);
    timer = setTimeout(() => {
      choose(proposed);
      host.onProgress();
    }, WAIT_MS);
  };

  const askTabInUse = (): void => {
    const tab = currentScreen().active() as string;
    if (askedTab === tab) return;
    askedTab = tab;
    startTimer();
    host.tell(tab, { type: "token", rejection });
  };

  const sendChosen = (): void => {
    const line = currentLine();
    const token = chosen as string;
    const claims = lastingClaimsOf(token);
    const isChange = differs(claims);
    const isPreviousValid = (claimsOf(session.bearer).exp ?? Infinity) * 1000 > now();
    const hasEarlierAnswers = !currentOutbox().words().every(holdsAnswers);
    if (isChange && (line.phase() === "opening" || (hasEarlierAnswers && isPreviousValid))) {
      if (line.phase() === "token") line.token(session.bearer);
      return;
    }
    const hasOutdatedOffer = hasForeignOffer || (currentScreen().hasWaitingOffer() && tagsOf(token) !== tagsOf(session.bearer));
    const needsHello = isChange && hasOutdatedOffer && line.phase() === "open";
    chosen = undefined;
    current = claims;
    session.bearer = token;
    // The old connection must not get the token, because its withdrawals would be lost with it.
    if (needsHello) line.handOver(true);
    line.token(token);
    if (needsHello) line.connect();
  };

  const choose = (token: string | undefined): void => {
    const isLineWaiting = !!proposed;
    stopWaiting();
    // A closed or paused line must not keep a token, and a line that is fetching one will propose it.
    if (!token || /closed|paused/.test(currentLine().phase()) || (currentLine().phase() === "token" && !isLineWaiting)) return;
    chosen = token;
    sendChosen();
  };

  const considerProposed = (token: string): void => {
    const tab = tabInUse();
    // The previous leader may only be loading its next page, so a hidden successor waits for a tab with those claims.
    const inherited = current === undefined && !tab?.visible ? host.inheritedClaims() : undefined;
    const targetClaims = inherited ?? tab?.claims;
    if (targetClaims === undefined || targetClaims === lastingClaimsOf(token)) choose(token);
    else if (tab?.claims === targetClaims) askTabInUse();
    else if (timer === undefined) startTimer();
  };

  return {
    isSwitching,
    claims: () => current,
    hasCurrentClaims: (token) => !differs(lastingClaimsOf(token)),
    propose(token, isRejected) {
      if (isRejected) current = undefined;
      proposed = token;
      considerProposed(token);
    },
    noteRejection(code, reason) {
      rejection = { token: session.bearer, code, reason };
    },
    observe(tab, { claims, token }, claimsBefore) {
      if (token && tab === askedTab) askedTab = undefined;
      if (tab !== currentScreen().active()) return;
      // The user has moved on while the token waited.
      if (chosen && claims !== lastingClaimsOf(chosen)) chosen = undefined;
      if (token && claimsOf(token).sub === session.userId) choose(proposed || differs(claims) ? token : undefined);
      else if (claimsBefore !== undefined && claimsBefore !== claims && differs(claims)) askTabInUse();
    },
    noteOffer(tab) {
      hasForeignOffer ||= differs(currentScreen().tabs.get(tab)?.claims);
    },
    noteAnswer(tab, key) {
      const claims = currentScreen().tabs.get(tab)?.claims;
      // An ack is merged with an unconfirmed one, which must keep its place before the token.
      if (claims !== UNKNOWN_CLAIMS && differs(claims) && !currentOutbox().ack(key)) heldKeys.add(keyOf(key));
    },
    holdsAnswers,
    releaseAnswers: () => heldKeys.clear(),
    advance() {
      const isOpen = currentLine().phase() === "open";
      if (proposed) considerProposed(proposed);
      else if (isOpen && chosen) sendChosen();
      else if (isOpen && needsSwitch()) askTabInUse();
      if (!isSwitching()) heldKeys.clear();
      if (!isSwitching() && currentScreen().isVisible()) hasForeignOffer = false;
      if (wasSwitching === isSwitching()) return;
      wasSwitching = !wasSwitching;
      host.onProgress();
    },
    reset() {
      stopWaiting();
      heldKeys.clear();
      current = chosen = undefined;
    },
  };
}
