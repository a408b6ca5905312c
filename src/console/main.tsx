import "./ui/style.css";
import "./shell/style.css";
import { render } from "preact";
import { App } from "./shell/app";
import { finishSignIn, renewIfDue } from "./shell/provider";
import { joinTabs, signInAlone } from "./shell/tabs";
import { go } from "./ui/route";

/** `#key=KEY` signs in, and `#key=KEY&/screen` also opens a screen. Browsers send a fragment to no server. */
function takeKey(): void {
  const [, key, screen = ""] = /^#key=([!-%'-~]+)(?:&(.*))?$/.exec(location.hash) ?? [];
  if (key === undefined) return;
  signInAlone(key);
  history.replaceState(null, "", `#${screen}`);
}

takeKey();
addEventListener("hashchange", () => {
  if (location.hash.startsWith("#key=")) location.reload();
});
await joinTabs();
const error = await finishSignIn().catch((error: unknown) => error);
go(location.hash || "#/", true);
await renewIfDue();
setInterval(() => void renewIfDue(), 1000);
render(<App error={error} />, document.getElementById("app") as HTMLElement);
