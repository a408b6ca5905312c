// The way of a request from its client to the response, and what is missing on it.

/** Messages that belong to one request: those of clients, and those between nodes that pass a request on. */
const OF_REQUESTS = /^(\d+|[A-Z]+)$|forward|read index|failure|rejection/;

/** The most steps back from a response that are shown. */
const BACK_MAX = 12;

/** The other requests with which one is compared, at most. */
const PEERS_MAX = 200;

const WRITES = ["set", "delete", "post"];

/** Outcomes of requests that a node has not carried out. */
const NOT_DONE = ["refused", "unknown", "wrong", "open"];

class Requests {
  constructor(model) {
    this.model = model;
    this.events = model.events;
  }

  /** The events from the request to its response, in order. */
  way(operation) {
    const { events, model } = this;
    const way = new Set([operation.e]);
    // What a node writes serves several requests at once, so the way forward follows only the messages.
    const written = [];
    const end = operation.told >= 0 ? operation.told : model.violation?.e ?? events.size;
    for (let e = operation.e + 1; e < end; e++) {
      if (!way.has(events.cause[e])) continue;
      const message = model.messages[model.messageOf[e]];
      if (message ? OF_REQUESTS.test(message.what) : events.kind(e) === "connect") way.add(e);
      else if (events.kind(e) === "write") written.push(e);
    }
    for (const e of this.back(operation.told, way)) way.add(e);
    return [...way, ...written].sort((a, b) => a - b);
  }

  /** The events before a response: those on the node that gave it, and the message that they waited for. */
  back(told, way) {
    const { events, model } = this;
    const found = [];
    for (let e = told; e >= 0 && !way.has(e) && found.length < BACK_MAX; e = events.cause[e]) {
      found.push(e);
      const sender = events.kind(e) === "receive" && e !== events.cause[told] ? events.cause[e] : -1;
      if (sender < 0) continue;
      if (!way.has(sender)) found.push(sender);
      if (!OF_REQUESTS.test(model.messages[model.messageOf[e]].what)) break;
    }
    return found;
  }

  /** Whether a node needed other nodes or its disk to respond. */
  isWorkedOn(operation) {
    const { events, model } = this;
    return this.way(operation).some((e) => {
      const message = model.messages[model.messageOf[e]];
      if (message) return model.lanes[message.from]?.isNode && model.lanes[message.to]?.isNode;
      return ["write", "synced", "commit-batch"].includes(events.kind(e));
    });
  }

  /** The name of all requests that need the same work: writes, or reads with the same consistency. */
  sort({ what, detail }) {
    if (WRITES.includes(what)) return "writes";
    const [, consistency] = /(linearizable)/.exec(detail) || [];
    return `${consistency ? consistency + " " : ""}${what} requests`;
  }

  /**
   * If a node responded without any of the work that most requests of this sort need: `{ operation, sort, needed, of,
   * example }`, with the number of the others that needed it, and one of them.
   */
  missing(operation) {
    if (operation.told < 0 || NOT_DONE.includes(operation.outcome) || this.isWorkedOn(operation)) return null;
    const sort = this.sort(operation);
    const others = this.model.lanes.flatMap((lane) => lane.operations).filter((other) => other !== operation &&
      other.told >= 0 && !NOT_DONE.includes(other.outcome) && this.sort(other) === sort);
    const near = (other) => Math.abs(other.e - operation.e);
    const peers = others.sort((a, b) => near(a) - near(b)).slice(0, PEERS_MAX);
    const needed = peers.filter((other) => this.isWorkedOn(other));
    if (needed.length < 3 || needed.length < peers.length * 0.6) return null;
    const { events } = this;
    const by = events.get(operation.told, "from");
    const example = needed.find((other) => events.get(other.told, "from") === by) || needed[0];
    return { operation, sort, needed: needed.length, of: peers.length, example };
  }
}
