// Writes over the entries of an unconfirmed change.

import { test } from "node:test";
import { clusterForTests, inspect } from "./harness.mjs";

const cluster = await clusterForTests();
const button = (scope, name) => scope.getByRole("button", { name, exact: true });

test("a preview and a draft name the change whose revert they disarm", async () => {
  const draft = (value) => ({ reason: "Wait longer", ops: [{ set: { namespace: "web", key: "timeout", value } }] });
  const { id, digest } = await cluster.api("POST changes", { ...draft("90"), confirmWithin: "1h" });
  await cluster.api(`POST changes/${id}/publish`, { digest });
  const warning = `disarms the revert of the unconfirmed change ${id}`;

  const page = await cluster.open("entries?ns=web");
  await button(page, "90").click();
  await page.getByLabel("Value of timeout", { exact: true }).fill("60");
  await page.keyboard.press("Enter");
  await button(page, "Preview").click();
  await page.getByRole("dialog").getByText(warning).waitFor();
  await inspect(page);

  const other = await cluster.api("POST changes", draft("60"));
  const review = await cluster.open(`changes?id=${other.id}`);
  await review.getByText(warning).waitFor();
});
