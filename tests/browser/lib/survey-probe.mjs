// The script through which the tests observe and operate a survey's page, in any browser.

/** Runs in the page. Each action is synchronous, because the server can withdraw the survey between any two tasks. */
export function installProbe() {
  let client;
  let delivery;
  /** Counts offers since the page loaded or the user finished. */
  let offers = 0;
  let visibility = "visible";
  let isRestored = false;
  let isSilent = false;
  /** Pending from `pagehide` until `resumeTokens`. */
  let tokenGate;
  const databases = [];
  const find = (selector) =>
    [...document.querySelectorAll("engage-view")].map((view) => view.shadowRoot.querySelector(selector)).find(Boolean);
  const question = () => find("form h2")?.textContent;

  window.probe = {
    status() {
      const { name, code, transport } = client.state;
      const view = { question: question(), heading: find("h2")?.textContent, typed: find(".field")?.value };
      const outbox = { pending: client.pending, saved: delivery?.saved ?? true };
      return { ...view, ...outbox, state: name, code, transport, device: client.device, offers, isRestored };
    },
    isLoaded: () => !!client,
    renewToken: () => client.reconnect(),
    track: (event) => client.track(event),
    request: (id) => client.request(id),
    resumeTokens() {},
    resetOffers() {
      offers = 0;
    },
    setVisibility(value) {
      visibility = value;
      document.dispatchEvent(new Event("visibilitychange"));
    },
    /** Hides all further life-cycle events from the client. */
    silence() {
      isSilent = true;
    },
    centerOf(selector) {
      const { x, y, width, height } = find(selector).getBoundingClientRect();
      return [Math.round(x + width / 2), Math.round(y + height / 2)];
    },
    matches: (selector) => !!find(selector),
    type(text) {
      find(".field").value = text;
    },
    answer(answers) {
      const id = question();
      if (!id) return undefined;
      if (id === "rating") find(`input[value="${answers[id]}"]`).click();
      else find(".field").value = answers[id];
      find("[name=next]").click();
      if (delivery.nextStep <= delivery.steps) return { question: id };
      offers = 0;
      return { question: id, submitted: delivery.data };
    },
    dismiss() {
      if (!question()) return false;
      find("[name=close]").click();
      offers = 0;
      return true;
    },
    /** Safari can lose IndexedDB until the next page load, and an app can fill localStorage. */
    breakStore(name) {
      const fail = () => {
        throw new DOMException(`${name} has failed`, "UnknownError");
      };
      if (name === "localStorage") {
        Storage.prototype.setItem = fail;
        return;
      }
      IDBFactory.prototype.open = fail;
      for (const database of databases) database.close();
    },
  };

  addEventListener("engage", ({ detail }) => {
    client = detail;
    client.on("offer", (offered) => {
      delivery = offered;
      offers++;
    });
  });
  Object.defineProperty(document, "visibilityState", { get: () => visibility });
  for (const type of ["pagehide", "visibilitychange", "freeze"]) {
    addEventListener(type, (event) => isSilent && event.stopImmediatePropagation(), { capture: true });
  }
  addEventListener("pageshow", ({ persisted }) => {
    isRestored = persisted;
  });

  // Navigation lifts the site's fault. A restored page must not use that moment to fetch a token.
  addEventListener("pagehide", () => {
    tokenGate = new Promise((resolve) => {
      probe.resumeTokens = resolve;
    });
  });
  const realFetch = fetch;
  window.fetch = (url, options) =>
    String(url).includes("engage-token") && tokenGate ? tokenGate.then(() => realFetch(url, options)) : realFetch(url, options);

  const realOpen = IDBFactory.prototype.open;
  IDBFactory.prototype.open = function (...args) {
    const request = realOpen.apply(this, args);
    request.addEventListener("success", () => databases.push(request.result));
    return request;
  };
}
