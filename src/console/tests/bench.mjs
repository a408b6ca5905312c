// Measures the size of the first screen, and a namespace with 10,000 entries in a cluster with 10,000 namespaces.

import { Cluster } from "./harness.mjs";

const cluster = await Cluster.start();
const names = Array.from({ length: 10_000 }, (_, at) => `n${String(at).padStart(5, "0")}`);
await cluster.set("large", Object.fromEntries(names.map((name) => [name, `the value of ${name}`])));
for (let at = 0; at < names.length; at += 500) {
  const ops = names.slice(at, at + 500).map((namespace) => ({ set: { namespace, key: "k", value: "v" } }));
  await cluster.api("POST txn", { ops });
}
cluster.url = cluster.nodes[0].url;

/** The time since the navigation began, once the page has this text. */
async function shown(page, text) {
  const time = (text) => document.body.textContent.includes(text) && performance.now();
  return Math.round(await (await page.waitForFunction(time, text)).jsonValue());
}

/** The 95th percentile of the time between frames, while an element scrolls. */
async function frameTime(element) {
  const times = [];
  for (let frame = 0, last = await new Promise(requestAnimationFrame); frame < 120; frame++) {
    element.scrollTop += 150;
    const now = await new Promise(requestAnimationFrame);
    times.push(now - last);
    last = now;
  }
  return Math.round(times.sort((a, b) => a - b)[113]);
}

const rounds = [];
while (rounds.length < 5) {
  const page = await cluster.open("entries?ns=large");
  const round = { "first rows, ms": await shown(page, "the value of n00000") };
  round["all entries, ms"] = await shown(page, "10,000 entries");
  round["table frame, ms"] = await page.getByRole("region", { name: "Entries" }).evaluate(frameTime);
  await page.context().close();
  const start = await cluster.open("start");
  await start.getByRole("tree").waitFor();
  round["tree, ms"] = await shown(start, "n00010");
  round["tree frame, ms"] = await start.getByRole("tree").evaluate(frameTime);
  const files = await start.evaluate(() => performance.getEntries().map((entry) => entry.toJSON()));
  const sizes = files.filter(({ name }) => name.includes("/ui")).map(({ transferSize = 0 }) => transferSize);
  rounds.push({ ...round, "first screen, bytes": sizes.reduce((sum, size) => sum + size) });
  await start.context().close();
}
console.table(rounds);
await cluster.stop();
