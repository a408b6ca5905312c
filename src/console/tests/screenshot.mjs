// Takes the picture of the README, from the data of `confman dev --demo`. An argument names another file.

import { join } from "node:path";
import { Cluster } from "./harness.mjs";

const cluster = await Cluster.start({ demo: true });
try {
  const page = await cluster.open("entries?ns=shop/prod", { viewport: { width: 1280, height: 720 } });
  await page.getByRole("list", { name: "Open changes" }).waitFor();
  await page
    .getByRole("region", { name: "Activity" })
    .getByText(/^\d+ current$/)
    .waitFor();
  await page.getByText("Needs 1 approval").waitFor();
  await page.getByRole("button", { name: "20", exact: true }).click();
  await page.keyboard.type("40\n");
  await page.getByRole("heading", { name: "shop/prod" }).click();
  await page.screenshot({ path: process.argv[2] ?? join(import.meta.dirname, "../../docs/console.png") });
} finally {
  await cluster.stop();
}
