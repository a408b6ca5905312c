// Derives lanes, messages, roles, outages, syncs, operations and faults from the events.

/** What happened to a message, the worst first named last. The order is that of the legend. */
const FATES = ["delivered", "doubled", "overtaking", "late", "lost", "on its way"];
const FATE = Object.fromEntries(FATES.map((fate, at) => [fate, at]));

/** A message that takes longer is late, also where no cut held it. In seconds. */
const LATE_S = 0.3;

/** Clients from this number on belong to the run: they check whether a node serves requests, and scan it at the end. */
const CHECKS_FROM = 900;
/** The number of terms of each group. */
const GROUP_TERMS = 2 ** 40;

/** The reports of the nodes. The run requests them every 10 ms, so their time is not exact, and they have no cause. */
const SAMPLES = new Set(["role", "commit", "apply"]);

class Model {
  constructor(events) {
    this.events = events;
    this.schedule = (events.size && events.get(0, "schedule")) || {};
    this.lanes = [];
    this.laneNumbers = new Map();
    this.findLanes();
    /** The lane of each event, -1 for the run's own. */
    this.laneOf = new Int16Array(events.size).fill(-1);
    this.kinds = [];
    this.kindOf = new Uint8Array(events.size);
    this.messages = [];
    this.messageByNumber = new Map();
    /** The message of each event that is of one, or -1. */
    this.messageOf = new Int32Array(events.size).fill(-1);
    this.faults = [];
    this.faultById = new Map();
    /** The events in which a fault may show: `{ e, since }`. */
    this.struck = [];
    this.phases = [];
    this.violations = [];
    this.difference = null;
    this.verdict = null;
    this.openSyncs = new Map();
    /** By the event at the end of a sync. */
    this.syncOf = new Map();
    this.openAsks = new Map();
    /** By request. */
    this.asked = new Map();
    /** From an event to others that led to it besides its cause. */
    this.alsoFrom = new Map();
    this.build();
    this.close();
  }

  findLanes() {
    const { events, schedule } = this;
    const found = new Set();
    for (let n = 1; n <= (schedule.nodes || 0); n++) found.add("n" + n);
    for (const { columns } of events.shapes) {
      for (const n of new Set(columns.get("node") || [])) found.add("n" + n);
      for (const n of new Set(columns.get("client") || [])) found.add("c" + n);
    }
    const order = (name) => (name[0] === "n" ? 0 : 1e6) + Number(name.slice(1));
    const isCheck = (name) => name[0] === "c" && Number(name.slice(1)) >= CHECKS_FROM;
    for (const name of [...found].sort((a, b) => order(a) - order(b))) {
      const isNode = name[0] === "n";
      if (isCheck(name) && this.lanes.at(-1)?.name === "checks") {
        this.laneNumbers.set(name, this.lanes.length - 1);
        continue;
      }
      this.laneNumbers.set(name, this.lanes.length);
      this.lanes.push({
        name: isCheck(name) ? "checks" : name,
        isNode,
        number: this.lanes.length,
        title: isCheck(name) ? "the run's own checks" : (isNode ? "node " : "client ") + name.slice(1),
        roles: [],
        /** By group, the roles in the other groups than group 0. */
        groupRoles: new Map(),
        /** By path, the names that its file had: `{ e, name }`. */
        names: new Map(),
        outages: [],
        pauses: [],
        syncs: [],
        operations: [],
      });
    }
  }

  lane(place) {
    return this.laneNumbers.get(place) ?? -1;
  }

  build() {
    const { events } = this;
    const kindNumbers = new Map();
    const kindOfShape = events.shapes.map(({ kind }) => {
      if (!kindNumbers.has(kind)) {
        kindNumbers.set(kind, this.kinds.length);
        this.kinds.push({ name: kind, count: 0 });
      }
      return kindNumbers.get(kind);
    });
    for (let e = 0; e < events.size; e++) {
      const shape = events.shapes[events.shapeOf[e]];
      const row = events.rowOf[e];
      const node = shape.columns.get("node");
      const client = shape.columns.get("client");
      const lane = node ? this.lane("n" + node[row]) : client ? this.lane("c" + client[row]) : -1;
      // What the run says of one node is that node's.
      const said = lane < 0 && shape.kind !== "fault" && shape.columns.get("nodes")?.[row];
      this.laneOf[e] = said && said.length === 1 ? this.lane(said[0]) : lane;
      this.kindOf[e] = kindOfShape[events.shapeOf[e]];
      this.kinds[this.kindOf[e]].count++;
      const handle = Model.handlers[shape.kind];
      if (handle) handle.call(this, e, this.lanes[lane], (member) => shape.columns.get(member)?.[row], events.time[e]);
    }
  }

  alsoCausedBy(e, other) {
    if (other < 0 || other === undefined || other === this.events.cause[e]) return;
    if (!this.alsoFrom.has(e)) this.alsoFrom.set(e, []);
    this.alsoFrom.get(e).push(other);
  }

  /** The message that an event is of; one is made up where its send is not in the trace. */
  messageFor(e, lane, get) {
    const number = get("msg");
    let at = this.messageByNumber.get(number);
    if (at === undefined) {
      at = this.messages.length;
      const [from, to] = get("from") !== undefined ? [this.lane(get("from")), lane] : [lane, this.lane(get("to"))];
      this.messages.push({
        number, from, to, what: get("what") || "", send: -1, receive: -1, again: null, end: -1,
        fate: FATE["on its way"], why: "", t0: this.events.time[e], t1: NaN,
      });
      this.messageByNumber.set(number, at);
    }
    this.messageOf[e] = at;
    const message = this.messages[at];
    if (message.send >= 0 && message.send !== e) this.alsoCausedBy(e, message.send);
    return message;
  }

  /** The events that led to this one: its cause first. */
  causes(e) {
    const cause = this.events.cause[e];
    const also = this.alsoFrom.get(e) || [];
    return cause >= 0 ? [cause, ...also] : also;
  }

  closeLane(lane, t) {
    for (const roles of [lane.roles, ...lane.groupRoles.values()]) {
      if (roles.at(-1)?.t1 === Infinity) roles.at(-1).t1 = t;
    }
    const pause = lane.pauses.at(-1);
    if (pause && pause.t1 === Infinity) pause.t1 = t;
    const outage = lane.outages.at(-1);
    if (outage && outage.t1 === Infinity) outage.t1 = t;
    for (const [key, sync] of this.openSyncs) {
      if (sync.lane !== lane.number) continue;
      Object.assign(sync, { t1: t, ok: null });
      this.openSyncs.delete(key);
    }
  }

  /**
   * The events that show a violation: those that it lists, and the requests whose IDs are in its texts. If it lists
   * none, the event just before it, if that has the same time: the law was checked because of it.
   */
  about(e, said, ...texts) {
    const { events } = this;
    const isBefore = e > 0 && this.laneOf[e - 1] >= 0 && events.time[e - 1] === events.time[e] && !this.isSample(e - 1);
    const named = new Set(texts.join(" ").match(/[\w.-]+/g));
    const asked = [...this.asked].filter(([op]) => named.has(op)).flatMap(([, { e, told }]) => [e, told]);
    const shown = [...said, ...asked, said.length === 0 && isBefore ? e - 1 : -1];
    return [...new Set(shown)].filter((n) => n >= 0 && n < e).sort((a, b) => a - b);
  }

  isSample(e) {
    return SAMPLES.has(this.events.kind(e));
  }

  /** A node has this role from now on. */
  becomes(lane, part) {
    const before = lane.roles.at(-1);
    if (before && before.t1 === Infinity) {
      if (before.role === part.role && before.term === part.term) {
        before.leader ??= part.leader;
        return;
      }
      before.t1 = part.t0;
    }
    lane.roles.push({ ...part, t1: Infinity });
  }

  /** The name of a file at this event. An open file keeps the path with which it was opened, also after a rename. */
  fileName(e, path) {
    const names = this.lanes[this.laneOf[e]]?.names.get(path);
    return names?.findLast((item) => item.e < e)?.name ?? path;
  }

  /** Ends what is still open at the end of the trace, and sorts the messages. */
  close() {
    const { events } = this;
    for (const message of this.messages) {
      const took = message.t1 - message.t0;
      if (message.receive >= 0 && message.fate !== FATE.late && took > LATE_S) message.fate = FATE.late;
      message.last = Math.max(Number.isNaN(message.t1) ? message.t0 : message.t1, message.again ? message.again.t : 0);
    }
    // Sends come in the order of time; a message without one does not.
    this.messages.sort((a, b) => a.t0 - b.t0 || a.number - b.number);
    const order = new Map(this.messages.map((message, at) => [message.number, at]));
    for (let e = 0; e < events.size; e++) {
      if (this.messageOf[e] >= 0) this.messageOf[e] = order.get(events.get(e, "msg"));
    }
    this.sentAt = Float64Array.from(this.messages, (message) => message.t0);
    /** Those that are under way for so long that looking back from a window's start does not find them. */
    this.longMessages = this.messages.flatMap((message, at) => (message.last - message.t0 > LATE_S ? [at] : []));
    this.fateCounts = FATES.map((_, fate) => this.messages.filter((message) => message.fate === fate).length);
    this.doubled = this.messages.filter((message) => message.again).length;
    this.kindsByName = new Map(this.kinds.map((kind, at) => [kind.name, at]));
    /** The one to explain: preferably of a law that detects the fault itself, and not its consequence. */
    this.violation = this.violations.find((violation) => !violation.isConsequence) || this.violations[0] || null;
    for (const fault of this.faults) {
      fault.lanes = fault.places.map((place) => this.lane(place)).filter((lane) => lane >= 0);
      fault.t1 = Math.min(fault.t1, events.lasts);
    }
    linkFaults(this);
  }
}

/** What each kind of event adds: (event, its lane, member reader, moment), with the model as `this`. */
Model.handlers = {
  phase(e, lane, get, t) {
    this.phases.push({ e, t, name: get("detail") });
    // This ends all faults, also those without an event of their own.
    if (get("detail") !== "heal") return;
    for (const fault of this.faults) {
      if (fault.over < 0 && fault.forMs !== undefined) fault.t1 = Math.min(fault.t1, t);
    }
  },
  fault(e, lane, get, t) {
    const forMs = get("forMs");
    const fault = {
      e, id: get("fault"), what: get("what"), places: get("nodes") || [], forMs, detail: get("detail") || "", t0: t,
      t1: forMs === undefined ? Infinity : t + forMs / 1e3, over: -1, effects: [],
    };
    this.faults.push(fault);
    this.faultById.set(fault.id, fault);
  },
  "fault-over"(e, lane, get, t) {
    const fault = this.faultById.get(get("fault"));
    if (!fault) return;
    Object.assign(fault, { t1: fault.forMs === 0 ? fault.t0 : t, over: e });
    this.alsoCausedBy(e, fault.e);
  },
  violation(e, lane, get, t) {
    const about = this.about(e, get("about") || [], get("detail"), get("expected"), get("seen"));
    // The text of a wrong response ends with its causes: headings, each with lines that are indented further.
    const [seen, ...causes] = (get("seen") || "").split(/\n {2}(?=(?:the rules|related|the writes) [\w ]*:\n)/);
    const sections = causes.map((text) => text.split(/\n +/))
      .map(([heading, ...lines]) => ({ heading: heading.slice(0, -1), lines }));
    this.violations.push({
      // A wrong response is found only at the end of the run.
      happened: get("atUs") / 1e6 || t, sections, own: get("about") || [],
      e, t, law: get("law"), isConsequence: get("consequence") === true, about,
      expected: get("expected"), seen, detail: get("detail"),
    });
    about.forEach((n) => this.alsoCausedBy(e, n));
  },
  difference(e, lane, get) {
    // The report on the stores: a sentence, and headings with lines that are indented further.
    const [[first], ...lists] = (get("detail") || "").trim().split(/\n {2}(?! )/).map((text) => text.split(/\n +/));
    if (!/^(the first difference|at \d+:\d+)/.test(first)) return;
    const lines = lists.filter(([heading]) => !heading.startsWith("the rules")).flatMap(([, ...lines]) => lines);
    this.difference = { heading: "the first difference", lines: [first, ...lines] };
  },
  end(e, lane, get) {
    this.verdict = get("verdict");
  },
  boot(e, lane, get, t) {
    const outage = lane.outages.at(-1);
    if (outage && outage.t1 === Infinity) {
      Object.assign(outage, { t1: t, boot: e });
      this.alsoCausedBy(e, outage.e);
    } else if (!outage && !lane.roles.length) {
      lane.outages.push({ e: -1, boot: e, t0: 0, t1: t, how: "not yet started" });
    }
    lane.roles.push({ e, t0: t, t1: Infinity, role: "starting", term: undefined, incarnation: get("incarnation") });
  },
  stop(e, lane, get, t) {
    this.struck.push({ e, since: e });
    this.closeLane(lane, t);
    lane.outages.push({ e, boot: -1, t0: t, t1: Infinity, how: get("detail") || "stopped" });
  },
  fatal(e, lane, get, t) {
    this.closeLane(lane, t);
    lane.outages.push({ e, boot: -1, t0: t, t1: Infinity, how: "fatal" });
  },
  pause(e, lane, get, t) {
    this.struck.push({ e, since: e });
    lane.pauses.push({ e, t0: t, t1: Infinity });
  },
  resume(e, lane, get, t) {
    const pause = lane.pauses.at(-1);
    if (!pause || pause.t1 !== Infinity) return;
    pause.t1 = t;
    this.alsoCausedBy(e, pause.e);
  },
  role(e, lane, get, t) {
    const [group, part] = [get("group"), { e, t0: t, role: get("role"), term: get("term"), leader: get("leader") }];
    if (!group) return this.becomes(lane, part);
    const roles = lane.groupRoles.get(group) ?? [];
    lane.groupRoles.set(group, roles);
    if (roles.at(-1)?.t1 === Infinity) roles.at(-1).t1 = t;
    if (part.role !== "stopped") roles.push({ ...part, t1: Infinity });
  },
  log(e, lane, get, t) {
    // The log has the exact time of a change of the role.
    const found = /^role or leader changed term=(\d+) role=(\w+)(?: leader=(\d+))?/.exec(get("detail"));
    if (!found || found[1] >= GROUP_TERMS) return;
    const [, term, role, leader] = found;
    this.becomes(lane, { e, t0: t, role: role.toLowerCase(), term: Number(term), leader: leader && "n" + leader });
  },
  create(e, lane, get) {
    const path = get("detail");
    if (lane.names.has(path)) lane.names.get(path).push({ e, name: path });
  },
  rename(e, lane, get) {
    const [from, to] = get("detail").split(" to ");
    if (!lane.names.has(from)) lane.names.set(from, []);
    lane.names.get(from).push({ e, name: to });
  },
  read(e, lane, get) {
    if (/injected fault/.test(get("detail"))) this.struck.push({ e, since: e });
  },
  write(e, lane, get) {
    if (/injected fault/.test(get("detail"))) this.struck.push({ e, since: e });
  },
  send(e, lane, get, t) {
    const message = this.messageFor(e, lane ? lane.number : -1, get);
    Object.assign(message, { send: e, t0: t, what: get("what") || "", says: get("says"), to: this.lane(get("to")) });
  },
  receive(e, lane, get, t) {
    const message = this.messageFor(e, lane ? lane.number : -1, get);
    if (get("again") || message.receive >= 0) {
      message.again = { e, t };
      if (message.fate === FATE.delivered) message.fate = FATE.doubled;
      return;
    }
    Object.assign(message, { receive: e, t1: t });
    if (message.fate === FATE["on its way"]) message.fate = FATE.delivered;
  },
  lost(e, lane, get, t) {
    const message = this.messageFor(e, lane ? lane.number : -1, get);
    Object.assign(message, { end: e, fate: FATE.lost, why: get("why") || "" });
    this.struck.push({ e, since: e });
    if (Number.isNaN(message.t1)) message.t1 = t;
  },
  held(e, lane, get) {
    const message = this.messageFor(e, lane ? lane.number : -1, get);
    Object.assign(message, { fate: FATE.late, why: "held by a partition" });
    this.struck.push({ e, since: e });
  },
  overtakes(e, lane, get) {
    const message = this.messageFor(e, lane ? lane.number : -1, get);
    if (message.fate !== FATE.late) message.fate = FATE.overtaking;
  },
  sync(e, lane, get, t) {
    const sync = { e, end: -1, lane: lane.number, t0: t, t1: Infinity, ok: true, file: get("detail") || "" };
    lane.syncs.push(sync);
    // Without `io`, the number of the event identifies the sync.
    this.openSyncs.set(lane.name + ":" + (get("io") ?? e), sync);
  },
  synced(e, lane, get, t) {
    const key = lane.name + ":" + get("io");
    const sync = this.openSyncs.get(key);
    if (!sync) return;
    this.openSyncs.delete(key);
    Object.assign(sync, { end: e, t1: t, ok: get("ok") !== false });
    this.syncOf.set(e, sync);
    this.alsoCausedBy(e, sync.e);
    if (sync.ok === false) this.struck.push({ e, since: sync.e });
  },
  ask(e, lane, get, t) {
    const key = lane.name + ":" + get("op");
    if (this.openAsks.has(key)) return;
    const operation = {
      e, told: -1, lane: lane.number, t0: t, t1: Infinity, op: get("op"), what: get("what"), outcome: "open",
      detail: get("detail") || "",
    };
    lane.operations.push(operation);
    this.openAsks.set(key, operation);
    this.asked.set(operation.op, operation);
  },
  told(e, lane, get, t) {
    const key = lane.name + ":" + get("op");
    const operation = this.openAsks.get(key);
    if (!operation) return;
    this.openAsks.delete(key);
    Object.assign(operation, { told: e, t1: t, outcome: get("outcome") || "told" });
    this.alsoCausedBy(e, operation.e);
  },
};
