/** Sends the last report of a process, also from `process.exit` and after an uncaught error. */

import { Worker } from "node:worker_threads";
import type { Connection } from "./connection.js";
import { headersOf, Link } from "./link.js";

export interface LastReport {
  connection: Connection;
  addresses: string[];
  path: string;
  body: object;
}

const LAST_REPORT_MS = 1000;
/** On a busy machine, a thread can take long to start. */
const THREAD_START_MS = 14_000;
/** By convention, a program exits with 130 after SIGINT, and with 143 after SIGTERM. */
const CLEAN_CODES = [0, 130, 143];

export const isFailure = (exitCode: unknown): boolean => !CLEAN_CODES.includes(Number(exitCode ?? 0));

/** This is text, so that it survives bundlers. */
const SENDER = `
const { reports, limitMs, done } = require("node:worker_threads").workerData;
const send = (url, options, body) => new Promise((resolve, reject) => {
  const respond = ({ statusCode }) => (statusCode === 204 ? resolve : reject)();
  require("node:" + url.split(":")[0]).request(url, options, respond).on("error", reject).end(body);
  // Steps, so that the time in which a busy machine does not run this thread hardly counts.
  let steps = 50;
  setInterval(() => --steps || reject(), limitMs / steps);
});
const all = reports.map(({ urls, options, body }) => Promise.any(urls.map((url) => send(url, options, body))));
Promise.allSettled(all).then(() => Atomics.store(done, 0, 1) && Atomics.notify(done, 0));
`;

type Reporter = (failed: boolean) => LastReport | undefined;
const reporters = new Set<Reporter>();

/** Sends a report at the exit, unless the returned function is called first. */
export function atExit(reporter: Reporter): () => void {
  if (!reporters.size) process.on("exit", sendBlocking);
  reporters.add(reporter);
  return () => {
    reporters.delete(reporter);
    if (!reporters.size) process.off("exit", sendBlocking);
  };
}

/** Asks all nodes at once, since there is no time to find one that works. */
export async function send({ connection, addresses, path, body }: LastReport): Promise<void> {
  const links = addresses.map((address) => new Link(connection, address));
  const end = (): void => links.forEach((link) => link.close());
  const timer = setTimeout(end, LAST_REPORT_MS);
  const tell = async (link: Link): Promise<void> => {
    if ((await link.request(path, body)).status === 204) end();
  };
  await Promise.allSettled(links.map(tell));
  clearTimeout(timer);
  end();
}

/** The event loop has ended, so another thread does the I/O. */
function sendBlocking(code: number): void {
  const last = [...reporters].flatMap((reporter) => reporter(isFailure(code) || isFailure(process.exitCode)) ?? []);
  const reports = last.map(({ connection, addresses, path, body }) => ({
    urls: addresses.map((address) => address + path),
    options: { method: "POST", headers: headersOf(connection), ...connection.tls },
    body: JSON.stringify(body),
  }));
  if (!reports.length) return;
  try {
    const workerData = { reports, limitMs: LAST_REPORT_MS, done: new Int32Array(new SharedArrayBuffer(4)) };
    new Worker(SENDER, { eval: true, execArgv: [], env: {}, workerData }).unref();
    Atomics.wait(workerData.done, 0, 0, THREAD_START_MS + LAST_REPORT_MS);
  } catch {
    // Threads may be forbidden. The process then counts as silent.
  }
}
