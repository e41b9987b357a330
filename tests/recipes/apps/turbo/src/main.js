import "@hotwired/turbo";
import "./engage-links.js";
