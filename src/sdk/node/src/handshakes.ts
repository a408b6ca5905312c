/**
 * A pending TCP handshake keeps the process alive, even after `unref`. One timer ends all of them together, so that
 * there is a moment without any, in which the process can exit.
 */

import { isIP, type Socket } from "node:net";

const HANDSHAKE_MS = 2000;
const pending = new Set<Socket>();
let timer: NodeJS.Timeout | undefined;

export function limitHandshake(socket: Socket, host: string): void {
  const end = (): void => {
    if (pending.delete(socket) && !pending.size) clearTimeout(timer);
  };
  const begin = (): void => {
    if (!socket.connecting) return;
    if (!pending.size) timer = setTimeout(endAll, HANDSHAKE_MS).unref();
    pending.add(socket.once("connect", end).once("close", end));
  };
  // A slow lookup must not use up the time.
  if (socket.connecting && !isIP(host)) socket.once("lookup", begin);
  else begin();
}

function endAll(): void {
  pending.forEach((socket) => socket.destroy(new Error("no connection in time")));
  pending.clear();
}
