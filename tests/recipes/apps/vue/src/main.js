import { createApp } from "vue";
import { RouterView } from "vue-router";
import "./engage-links.js";
import router from "./router.js";

createApp(RouterView).use(router).mount("main");
