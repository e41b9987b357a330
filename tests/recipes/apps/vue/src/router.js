import { createRouter, createWebHistory } from "vue-router";
import Page from "./Page.vue";

export default createRouter({ history: createWebHistory(), routes: [{ path: "/:name?", component: Page }] });
