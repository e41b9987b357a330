// Replaces react-native-webview in Jest with a Chromium page of a phone's size.

import { Component } from "react";

export const chromium = {
  /** The Playwright browser, which the tests set. */
  browser: undefined,
  /** The mounted WebViews. */
  mounted: new Set(),
  /** While true, every new WebView's process ends before it has loaded. */
  isCrashing: false,
};

export class WebView extends Component {
  /** The types of the messages that the SDK has received. */
  received = [];

  componentDidMount() {
    chromium.mounted.add(this);
    this.pending = this.load();
  }

  componentWillUnmount() {
    chromium.mounted.delete(this);
    this.pending = this.pending.then(() => this.page?.context().close());
  }

  async load() {
    const context = await chromium.browser.newContext({ viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true, reducedMotion: "reduce" });
    const page = await context.newPage();
    await page.exposeFunction("toHost", (data) => {
      if (!chromium.mounted.has(this)) return;
      this.props.onMessage({ nativeEvent: { data } });
      this.received.push(JSON.parse(data).type);
    });
    await page.evaluate("window.ReactNativeWebView = { postMessage: (text) => void toHost(text) }");
    this.page = page;
    if (chromium.isCrashing) this.props.onRenderProcessGone();
    else await page.setContent(this.props.source.html);
  }

  injectJavaScript(script) {
    this.pending = this.pending.then(() => this.page.evaluate(script));
  }

  render() {
    return null;
  }
}
