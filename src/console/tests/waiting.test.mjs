// How reviews reach people: what waits for whom, links, withdrawals and rejections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Fleet } from "./fleet.mjs";
import { clusterForTests, eventually, fitsPhone, inspect, MARKUP } from "./harness.mjs";

const cluster = await clusterForTests();
const alice = await cluster.key("alice", ["writer:pay", "writer:free"]);
// He may not read the policy of `self`.
const bob = await cluster.key("bob", ["publisher:pay", "publisher:free", "publisher:self/eu", "reader:other"]);
await cluster.set("pay", { limit: "inherited-100" });
await cluster.api("PUT namespaces/pay%2Feu", { parents: ["pay"] });
await cluster.api("PUT policies/pay", { approvals: 1 });

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const see = (scope, text) => scope.getByText(text).first().waitFor();
const draft = (reason, namespace, more) => ({
  reason,
  ops: [{ set: { namespace, key: reason, value: "1" } }],
  ...more,
});
const propose = (key, ...args) => cluster.api("POST changes", draft(...args), key);
const step = ({ id, digest }, name, key) => cluster.api(`POST changes/${id}/${name}`, { digest }, key);

function waits(page, reasons) {
  const titles = page.getByRole("list", { name: "Waiting for me" }).getByRole("heading");
  return eventually(async () => assert.deepEqual((await titles.allInnerTexts()).sort(), reasons));
}

test("each person sees all that waits for them, and nothing else", async (t) => {
  const fleet = await Fleet.start(cluster, alice, "free", ["one"]);
  t.after(() => fleet.stop());
  await cluster.api("PUT policies/self", { approvals: 1, selfApproval: true });
  await cluster.api("PUT policies/other", { approvals: 1 });
  await propose(alice, "new", "pay");
  await propose(bob, "own", "pay");
  await propose(bob, "self", "self/eu");
  await propose(undefined, "foreign", "other");
  const edited = await propose(alice, "edited", "pay");
  await cluster.api(`PUT changes/${edited.id}`, draft("edited", "pay"), bob);
  await step(await propose(alice, "approved", "pay"), "approve", bob);
  await step(await propose(alice, "later", "free/a", { publishAt: "2099-01-01T00:00:00Z" }), "publish");
  await step(await propose(alice, "unconfirmed", "free/a", { confirmWithin: "1h" }), "publish");
  // A later write makes the revert fail. If the deadline comes first, this is tried again.
  await eventually(async () => {
    const failed = await propose(alice, "failed", "free/b", { confirmWithin: "2s" });
    const stateOf = async () => (await cluster.api(`GET changes/${failed.id}`)).state;
    await step(failed, "publish");
    await cluster.set("free/b", { failed: "2" });
    await eventually(async () => assert.notEqual(await stateOf(), "unconfirmed"));
    assert.equal(await stateOf(), "published");
  });
  const staged = await propose(alice, "staged", "free", { rollout: { stages: [{ percent: 50 }] } });
  await step(staged, "publish");

  const reviewer = await cluster.open("changes", { key: bob });
  // Each page of a list has one change.
  await reviewer.route(/changes\?limit=1000/, (it) => it.continue({ url: it.request().url().replace("=1000", "=1") }));
  await reviewer.reload();
  await waits(reviewer, ["new", "self", "staged", "unconfirmed"]);
  const author = await cluster.open("changes", { key: alice });
  await waits(author, ["approved", "failed", "unconfirmed"]);

  await cluster.api(`POST changes/${staged.id}/abort`, { reason: "Errors" });
  await waits(reviewer, ["new", "self", "unconfirmed"]);
  await waits(author, ["approved", "failed", "staged", "unconfirmed"]);
});

test("a link leads through the sign-in to a change, which is approved, withdrawn from and rejected", async () => {
  const { id } = await propose(alice, "doubtful", "pay", { publishAt: "2099-01-01T00:00:00Z" });
  const page = await cluster.open(`changes?id=${id}`, { key: null, viewport: { width: 375, height: 700 } });
  await page.getByLabel("API key").fill(bob);
  await button(page, "Sign in").click();
  await button(page, "Approve").click();
  await button(page, "Publish on schedule").click();
  await see(page, "scheduled");
  await button(page, "Withdraw approval…").click();
  await see(page, "its schedule is cancelled");
  await button(page, "Withdraw").click();
  await see(page, "bob has withdrawn an approval");
  await see(page, "0 of 1 approval");

  await button(page, "Reject…").click();
  await page.getByLabel("Reason").fill(MARKUP);
  await button(page, "Reject").click();
  await see(page, `Rejected by bob: ${MARKUP}`);
  await fitsPhone(page);
  await inspect(page);
});

test("a published override shows the value that it has replaced", async () => {
  const change = await propose(alice, "limit", "pay/eu");
  await step(change, "approve", bob);
  await step(change, "publish");
  await cluster.api("PUT config/pay/-/limit?override=later", { value: "200" });
  const page = await cluster.open(`changes?id=${change.id}`, { key: alice });
  await see(page, "Overrides the value of pay");
  await see(page, "inherited-100");
});
