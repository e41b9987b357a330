import htmx from "htmx-2";
import "./engage-links.js";

window.htmx = htmx;
// A link is boosted only after this delay, and the test may click sooner.
htmx.config.defaultSettleDelay = 0;
document.body.setAttribute("hx-boost", "true");
htmx.process(document.body);
