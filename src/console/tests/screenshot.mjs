// Takes the picture of the README.

import { join } from "node:path";
import { Cluster } from "./harness.mjs";

const cluster = await Cluster.start();
const [alice, bob] = [await cluster.key("alice", ["admin"]), await cluster.key("bob", ["publisher"])];
const typed = (type) => (value, labels) => ({ value, type, labels });
const [number, boolean, json] = ["number", "boolean", "json"].map(typed);
await cluster.set("shop/base", { currency: "EUR", "http.timeoutMs": number("3000"), "log.level": "info" }, bob);
for (const name of ["dev", "staging", "prod"]) {
  const description = `The web shop in ${name}`;
  await cluster.api(`PUT namespaces/shop/${name}/-`, { description, owner: "shop team", parents: ["shop/base"] });
  await cluster.set(`payments/${name}`, { fee: number("0.3") });
}
await cluster.set("platform/gateway", { "tls.minVersion": "1.3" });
const prod = {
  "cache.ttlSeconds": number("300"),
  "checkout.express": boolean("false", { team: "checkout" }),
  "checkout.limits": json('{"perOrder": 5000, "perDay": 20000}', { team: "checkout" }),
  "db.host": { value: "db.prod.example.org", labels: { promote: "never" } },
  "db.password": { value: "an example", secret: true },
  "db.poolSize": number("20"),
  "search.url": "https://search.example.org/v2",
};
await cluster.set("shop/prod", prod, alice);
await cluster.api("PUT policies/shop", { approvals: 1 });
const ops = [{ set: { namespace: "shop/prod", key: "banner", value: "Winter sale" } }];
await cluster.api("POST changes", { reason: "Announce the sale", ops }, bob);

const page = await cluster.open("entries?ns=shop/prod", { key: alice, viewport: { width: 1280, height: 680 } });
await page.getByRole("button", { name: "20", exact: true }).click();
await page.keyboard.type("40\n");
await page.getByRole("button", { name: "Delete cache.ttlSeconds" }).click();
await page.getByText("Needs 1 approval").waitFor();
await page.getByTitle("Changes that wait for you").waitFor();
await page.getByRole("heading", { name: "shop/prod" }).click();
await page.screenshot({ path: join(import.meta.dirname, "../../docs/console.png") });
await cluster.stop();
