// Processes that poll a namespace, and apply all values that they get.

import { setTimeout as sleep } from "node:timers/promises";

const PAUSE_MS = 200;

export class Fleet {
  /** Starts one process for each name, and returns when all are current. */
  static async start(cluster, key, namespace, names, labels) {
    const url = `${cluster.nodes[0].url}/api/v1/instances/${namespace}/-?effective=true`;
    const fleet = Object.assign(new Fleet(), { key, url });
    fleet.reports = names.map((name, at) => ({ name, process: `${at}`, sequence: 0, labels }));
    await fleet.poll();
    await fleet.poll();
    fleet.running = fleet.run();
    return fleet;
  }

  async run() {
    while (!this.isStopped) await Promise.all([this.poll(), sleep(PAUSE_MS)]);
  }

  async poll() {
    const headers = { authorization: `Bearer ${this.key}`, "content-type": "application/json" };
    for (const report of this.reports) {
      report.sequence++;
      const response = await fetch(this.url, { method: "POST", headers, body: JSON.stringify(report) });
      if (response.status === 204) continue;
      const { tag, revision, rollout, detail } = await response.json();
      if (response.ok) report.applied = { tag, revision, rollout };
      else if (response.status < 500) throw new Error(detail);
    }
  }

  /** Makes a process reject its current values. `why` has `key` and `error`. */
  reject(name, why) {
    const report = this.reports.find((it) => it.name === name);
    report.rejected = { tag: report.applied.tag, rollout: report.applied.rollout, ...why };
  }

  /** Makes a process report a crash on its current values. */
  crash(name) {
    this.reports.find((it) => it.name === name).crashed = true;
  }

  async stop() {
    this.isStopped = true;
    await this.running;
  }
}
