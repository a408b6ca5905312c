// For `scripts/sdk bench`, which sets each size that this prints.

import { live } from "confman";

class Plain {
  value = {};
  get() {
    return this.value;
  }
}

/** @param {{ get(): unknown }} object */
function nanoseconds(object) {
  const [began, results] = [performance.now(), new Array(8)];
  for (let n = 0; n < 1e7; n++) results[n % 8] = object.get();
  return (performance.now() - began) / 10;
}

const view = await live(process.argv[2] ?? "", { cache: "cache" });
const rounds = Array.from({ length: 15 }, () => ({ ours: nanoseconds(view), plain: nanoseconds(new Plain()) }));
const [ours, plain] = [Math.min(...rounds.map((it) => it.ours)), Math.min(...rounds.map((it) => it.plain))];
console.log(`get takes ${ours.toFixed(1)} ns, a plain method ${plain.toFixed(1)} ns`);

let count = 0;
view.onChange(() => {
  if (++count % 5000 === 500) {
    globalThis.gc?.();
    const { heapUsed, rss } = process.memoryUsage();
    console.log(`after ${count} updates: ${heapUsed >> 10} KiB of heap, ${rss >> 10} KiB resident`);
  }
  if (count === 10_500) process.exit();
  console.log(count + 2);
});
console.log(2);
process.stdin.resume();
