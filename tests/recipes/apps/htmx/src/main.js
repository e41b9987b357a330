import htmx from "htmx.org";
import "./engage-links.js";

window.htmx = htmx;
// A link is boosted only after this delay, and the test may click sooner.
htmx.config.defaultSettleDelay = 0;
document.body.setAttribute("hx-boost:inherited", "true");
htmx.process(document.body);
