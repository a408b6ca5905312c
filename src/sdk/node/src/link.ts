/** One connection to a node. A pending `fetch` would keep the process alive, so this uses `node:http`. */

import * as http from "node:http";
import * as https from "node:https";
import type { Connection } from "./connection.js";
import { ConfmanError, messageOf } from "./errors.js";
import { limitHandshake } from "./handshakes.js";

export interface Response {
  status: number;
  headers: http.IncomingHttpHeaders;
  text: string;
}

export function headersOf({ key }: Connection): Record<string, string> {
  return { "Content-Type": "application/json", Accept: "application/json", ...(key && { "X-API-Key": key }) };
}

export class Link {
  /** The status of the last response, and the pause that it has asked for. */
  status = 0;
  retryAfterMs = 0;
  readonly #module: typeof http | typeof https;
  readonly #agent: http.Agent;
  #isClosed = false;

  constructor(
    readonly connection: Connection,
    readonly address: string,
    readonly isBackground = false,
  ) {
    this.#module = address.startsWith("https:") ? https : http;
    this.#agent = new this.#module.Agent({ keepAlive: true, ...connection.tls });
  }

  /** A POST, or a GET if there is no body. Only `close` ends the wait. */
  request(path: string, body?: object): Promise<Response> {
    this.status = 0;
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void =>
        reject(new ConfmanError("unavailable", `${this.address}: ${messageOf(error)}`));
      if (this.#isClosed) return fail("closed");
      const options = { method: body ? "POST" : "GET", headers: headersOf(this.connection), agent: this.#agent };
      const request = this.#module.request(this.address + path, options, (response) => {
        const [{ headers, statusCode: status = 0 }, chunks] = [response, [] as Buffer[]];
        [this.status, this.retryAfterMs] = [status, Number(headers["retry-after"]) * 1000 || 0];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", () => fail("incomplete response"));
        response.on("end", () => resolve({ status, headers, text: Buffer.concat(chunks).toString() }));
      });
      request.on("socket", (socket) => socket.unref()).on("error", fail);
      if (this.isBackground) request.on("socket", (socket) => limitHandshake(socket, request.host));
      request.end(JSON.stringify(body));
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }
}
