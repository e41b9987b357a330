import "zone.js";
import "@angular/compiler";
import { Component, inject, provideZoneChangeDetection } from "@angular/core";
import { bootstrapApplication } from "@angular/platform-browser";
import { provideRouter, Router, RouterLink, RouterOutlet } from "@angular/router";
import { changeUser, titleOf } from "../../session.js";
import { engageClient } from "./engage-client.ts";
import { engageLinks } from "./engage-links.ts";

const template = `
  <h1>{{ title }}</h1>
  <a routerLink="/">Home</a> <a routerLink="/reports">Reports</a>
  <input #user aria-label="User ID" />
  <button (click)="become(user.value)">Sign in</button>
  <button (click)="become('')">Sign out</button>
  <button data-engage-request="feedback">Feedback</button>`;

const Page = Component({ selector: "app-page", imports: [RouterLink], template })(
  class {
    router = inject(Router);
    title = titleOf(this.router.url);
    become = (user) => changeUser(user).then((path) => this.router.navigateByUrl(path));
  },
);
const App = Component({ selector: "main", imports: [RouterOutlet], template: "<router-outlet />" })(class {});

const routes = ["", "login", "reports"].map((path) => ({ path, component: Page }));
const providers = [provideZoneChangeDetection(), provideRouter(routes), engageLinks];
if (!document.querySelector("script[data-token-url]")) providers.push(engageClient);
bootstrapApplication(App, { providers }).then((app) => {
  app.isStable.subscribe((isStable) => Object.assign(window, { isStable }));
});
