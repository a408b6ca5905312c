// Finds the few steps that explain an event, and what may have led to them earlier.

/** If an event is this much later than its cause, its node has waited for a timer. In seconds. */
const WAIT_S = 0.05;
/** If a violation was found this much later than the last step, the page does not begin with it. In seconds. */
const LATE_FIND_S = 0.5;
/** The most events of a way that are shown. */
const WAY_MAX = 24;
/** The most separate ways to a violation. */
const WAYS_MAX = 3;
/** The earlier steps that are shown one by one. Of those before them, only the turning points are. */
const EARLIER_IN_FULL = 14;
const EARLIER_MAX = 40;
/** The last events of a node that are shown if nothing else is known, and the most characters of each. */
const LAST_MAX = 8;
const LAST_TEXT_MAX = 180;

/** The heading of the requests that have shared something with the one whose response is wrong. */
const RELATED = "related requests";

const ABOUT_DISKS = /\b(disks?|durable|synced)\b/;

/** Kinds that change the course of a run. */
const TURNS = new Set(["fault", "stop", "boot", "pause", "resume", "fatal", "ask", "told", "lost", "held", "operator"]);

class Story {
  constructor(model, words) {
    this.model = model;
    this.events = model.events;
    this.words = words;
    this.requests = new Requests(model);
  }

  /** The event to explain if the reader has selected none: the violation, or the last event. */
  defaultStart() {
    const { violation } = this.model;
    return violation ? violation.e : this.events.size - 1;
  }

  /**
   * Explains an event: `parts` are short lists of steps that lead to it, `marks` their events, `causes` the marks of
   * all its causes, and `earlier` the steps of the other causes.
   */
  explain(start) {
    const violation = this.model.violations.find((violation) => violation.e === start);
    const parts = violation ? this.partsOf(violation) : [this.wayTo(start)];
    if (violation) {
      if (!parts.length) parts.push({ title: "", steps: [] });
      parts.at(-1).steps.push(this.step(start, "violation"));
      parts.unshift(...this.origins(violation));
    }
    const marks = new Uint8Array(this.events.size);
    for (const { steps } of parts) steps.forEach((step) => step.events.forEach((e) => (marks[e] = 1)));
    const causes = this.causesOf(start);
    return { start, parts, marks, causes, earlier: this.earlier(start, causes, marks) };
  }

  partsOf(violation) {
    if (violation.sections.length) {
      const causes = violation.sections.map((section) => this.section(section, violation));
      return [...causes, ...this.partsOf({ ...violation, about: violation.own, sections: [] })];
    }
    const about = new Set(violation.about);
    const requests = [...this.model.asked.values()].filter(({ e, told }) => about.has(e) || about.has(told));
    const parts = requests.sort((a, b) => a.e - b.e).slice(-WAYS_MAX).map((operation) => this.request(operation));
    parts.flatMap(({ steps }) => steps).forEach((step) => step.events.forEach((e) => about.delete(e)));
    const others = [...about].filter((e) => !requests.some((operation) => operation.e === e || operation.told === e));
    parts.push(...others.slice(-WAYS_MAX).map((e) => this.wayTo(e, violation)));
    if (parts.length > 1) parts.forEach((part) => (part.title ||= `On ${this.words.who(part.target)}`));
    if (parts.length) return parts.sort((a, b) => a.target - b.target);
    return Story.nodesOf(violation).map((name) => this.lastOn(name, violation.e));
  }

  /** The first nodes that a violation names. */
  static nodesOf({ seen, detail }) {
    const named = [...[seen, detail].join(" ").matchAll(/\bnodes? (\d+)/g)].map(([, number]) => "n" + number);
    return [...new Set(named)].slice(0, WAYS_MAX);
  }

  /** What has gone wrong at any time before a violation: the first difference of the stores, and missing syncs. */
  origins(violation) {
    const parts = this.model.difference ? [this.section(this.model.difference, violation)] : [];
    if (parts.length) parts[0].steps[0].kind = "missing";
    const steps = Story.nodesOf(violation).flatMap((name) => this.skippedSyncs(name, violation));
    return steps.length ? [...parts, { title: "Changes that were not synced", steps }] : parts;
  }

  /**
   * The changes of files that a node had not synced at a power loss, or at a violation about its disk, although it had
   * synced other files since.
   */
  skippedSyncs(name, violation) {
    const { events, model } = this;
    const [unsynced, steps] = [new Map(), []];
    const conclude = (moment) => {
      for (const [file, { e, others }] of unsynced) {
        const text = `${this.words.say(e)}. It synced others ${count(others, "time")}, and not ${file}, before ${moment}`;
        if (others > 0) steps.push({ ...this.step(e, "missing"), text });
      }
      unsynced.clear();
    };
    for (let e = 0; e < violation.e; e++) {
      const kind = events.kind(e);
      if (kind === "power-loss" && events.get(e, "nodes").includes(name)) conclude("its power loss");
      if (model.laneOf[e] !== model.lane(name) || !["write", "rename", "sync", "remove"].includes(kind)) continue;
      const words = events.get(e, "detail").split(" ");
      const file = kind === "rename" ? words.at(-1).replace(/[^/]*$/, "") || "/" : words[0].replace(/\.tmp$/, "");
      if (kind === "sync" || kind === "remove") unsynced.delete(file);
      else if (!unsynced.has(file)) unsynced.set(file, { e, others: 0 });
      if (kind === "sync") unsynced.forEach((change) => change.others++);
    }
    if (ABOUT_DISKS.test([violation.law, violation.expected, violation.seen].join(" "))) conclude("the violation");
    return steps.slice(-WAYS_MAX);
  }

  /** What the model says about the causes of a wrong response. The way of a related request is folded. */
  section({ heading, lines }, violation) {
    const steps = lines.flatMap((text) => {
      const operation = this.model.asked.get(/\(([^()]+)\)$/.exec(text)?.[1]);
      if (!operation) return [{ e: violation.e, events: [], t: violation.happened, text, kind: "fact" }];
      const step = { ...this.step(operation.e), text };
      if (heading !== RELATED) return [step];
      return [step, { isGap: true, steps: this.steps(this.requests.way(operation)), events: [], text: "Its way" }];
    });
    return { title: heading[0].toUpperCase() + heading.slice(1), steps };
  }

  /**
   * The way to an event: back along its causes, up to the request of another node or a client that its node was
   * working on, or to what its node had waited for.
   */
  wayTo(target, violation) {
    const { events, model } = this;
    const way = [target];
    for (let e = this.reported(target), cause; way.length < WAY_MAX; e = cause) {
      if (e !== way[0]) way.unshift(e);
      cause = events.cause[e];
      if (cause < 0 || (model.laneOf[cause] < 0 && events.kind(cause) !== "fault")) break;
      way.unshift(cause);
      const message = events.kind(e) === "receive" && model.messages[model.messageOf[e]];
      const waited = !message && events.kind(e) !== "synced" && events.time[e] - events.time[cause] > WAIT_S;
      const asked = message ? events.cause[cause] : -1;
      if (asked >= 0 && events.kind(asked) === "ask") way.unshift(asked);
      if (waited || (message && !/^(\d+$|answer|failure|rejection)/.test(message.what))) break;
    }
    const steps = this.steps([...new Set([...this.faultsOf(way), ...way])]);
    if (!violation) return { target, title: "", steps };
    const [last, message] = [steps.at(-1), model.messages[model.messageOf[target]]];
    // What happens to a message later has nothing to do with the violation.
    if (message?.send === target) Object.assign(last, { text: this.words.sent(target, message), isFailure: false });
    const unsynced = this.unsynced(target, violation);
    return { target, title: "", steps: unsynced ? [...steps, unsynced] : steps };
  }

  /** For the report of a node, the event on the node that it is about. Reports are late, and have no cause. */
  reported(e) {
    const { events, model } = this;
    const lane = model.laneOf[e];
    const what = (other) => (events.kind(other) === "receive" ? model.messages[model.messageOf[other]].what : "");
    const isIt = {
      role: (other) => model.lanes[lane].roles.some((part) => part.e === other),
      commit: (other) => /append|heartbeat/.test(what(other)),
      apply: (other) => events.kind(other) === "commit-batch",
    }[events.kind(e)];
    for (let other = e; isIt && other >= 0; other--) if (model.laneOf[other] === lane && isIt(other)) return other;
    return e;
  }

  /** The faults that show in these events. */
  faultsOf(way) {
    const causes = way.flatMap((e) => this.model.alsoFrom.get(e) || []);
    return causes.filter((cause) => this.events.kind(cause) === "fault");
  }

  /** If a node said something that must be on its disk while it was still syncing its log: that sync. */
  unsynced(e, { law, expected, seen }) {
    const { events, model } = this;
    const lane = model.lanes[model.laneOf[e]];
    const hasSaid = lane?.isNode && ["send", "commit", "apply"].includes(events.kind(e));
    if (!hasSaid || !ABOUT_DISKS.test([law, expected, seen].join(" "))) return null;
    // It may be the only node that has synced.
    const [, durable = ""] = /durable on nodes \[([^\]]*)\]/.exec(seen) || [];
    if (durable.split(", ").includes(lane.name.slice(1))) return null;
    const sync = lane.syncs.findLast((sync) => sync.e < e && (sync.end < 0 || sync.end > e) && /\.seg/.test(sync.file));
    if (!sync) return null;
    const ends = sync.end < 0 ? "" : `: this sync ended ${duration(sync.t1 - events.time[e])} later`;
    const text = `${lane.name} had not yet synced ${model.fileName(e, sync.file)}${ends}`;
    return { ...this.step(sync.e, "missing"), text };
  }

  /** The way of a request, with what is missing on it. */
  request(operation) {
    const way = this.requests.way(operation);
    const steps = this.steps([...new Set([...this.faultsOf(way), ...way])]);
    const missing = this.requests.missing(operation);
    if (missing) steps.push(...this.missing(missing, steps.at(-1)));
    return { target: Math.max(operation.e, operation.told), title: `Request ${operation.op}`, steps };
  }

  missing({ operation, sort, needed, of, example }, answer) {
    const by = this.events.get(operation.told, "from");
    const text = `${by} answered at once: it asked no other node, and wrote nothing to its log or store. ` +
      `${needed} of ${of} other ${sort} needed that.`;
    const other = `Compare with ${example.op}: ${this.words.request(example.what, example.detail)}`;
    return [
      { e: answer.e, events: [], t: answer.t, text, kind: "missing" },
      { isGap: true, steps: this.steps(this.requests.way(example)), events: [], text: other },
    ];
  }

  /** The last events of a node before another event, without its messages. Of repeated ones, only the last is shown. */
  lastOn(name, before) {
    const { events, model } = this;
    const lane = model.lane(name);
    const isAbout = new RegExp(`: ${name.slice(1)}\\b`);
    const found = new Map();
    for (let e = before - 1; e >= 0 && found.size < LAST_MAX; e--) {
      const [kind, detail] = [events.kind(e), events.get(e, "detail") || ""];
      const isOwn = model.laneOf[e] === lane && ["log", "boot", "stop", "fatal", "pause", "resume"].includes(kind) &&
        !/^(request failed|slow request)/.test(detail);
      const key = kind + detail.replace(/\w*\d\w*/g, "#");
      if (!found.has(key) && (isOwn || (kind === "operator" && isAbout.test(detail)))) found.set(key, e);
    }
    const steps = [...found.values()].reverse().map((e) => this.step(e, "context"));
    const short = (text) => (text.length > LAST_TEXT_MAX ? text.slice(0, LAST_TEXT_MAX) + "…" : text);
    steps.forEach((step) => (step.text = short(step.text)));
    return { title: `The last events of ${name}`, steps };
  }

  step(e, kind = "") {
    const text = this.words.say(e);
    return { e, events: [e], t: this.events.time[e], text, kind, isFailure: this.words.isFailure(e) };
  }

  /** Events as steps, in order. A message, a sync, and a response with its result are one step each. */
  steps(list) {
    const { events, model, words } = this;
    const steps = [];
    const byMessage = new Map();
    for (const e of list.sort((a, b) => a - b)) {
      const [kind, cause, message] = [events.kind(e), events.cause[e], model.messageOf[e]];
      const sent = byMessage.get(message >= 0 ? message : model.messageOf[cause]);
      const sync = kind === "synced" && steps.findLast((step) => step.e === model.syncOf.get(e)?.e);
      if (message >= 0 && sent) {
        sent.events.push(e);
        sent.isFailure ||= words.isFailure(e);
      } else if (kind === "told" && sent) {
        sent.events.push(e);
        sent.text = words.say(e).replace(/\)$/, `, status ${model.messages[model.messageOf[cause]].what})`);
      } else if (kind === "send" && steps.at(-1)?.e === cause && events.kind(cause) === "ask") {
        steps.at(-1).events.push(e);
        byMessage.set(message, steps.at(-1));
      } else if (sync) {
        Object.assign(sync, { ...this.step(e), events: [...sync.events, e] });
      } else {
        steps.push(this.step(e, kind === "fault" ? "fault" : ""));
        if (message >= 0) byMessage.set(message, steps.at(-1));
      }
    }
    return steps;
  }

  /** Marks an event and all its causes, with their causes and so on. */
  causesOf(start) {
    const marks = new Uint8Array(this.events.size);
    const open = [start];
    marks[start] = 1;
    while (open.length) {
      for (const cause of this.model.causes(open.pop())) {
        if (marks[cause]) continue;
        marks[cause] = 1;
        open.push(cause);
      }
    }
    return marks;
  }

  /** Marks an event and all that it has caused. */
  effectsOf(start) {
    const { model, events } = this;
    const marks = new Uint8Array(events.size);
    marks[start] = 1;
    for (let e = start + 1; e < events.size; e++) if (model.causes(e).some((cause) => marks[cause])) marks[e] = 1;
    return marks;
  }

  /** The steps of the other causes. Less important ones are summed up: `{ isGap, steps, text }`. */
  earlier(start, causes, marks) {
    const list = [];
    for (let e = 0; e < start; e++) if (causes[e] && !marks[e]) list.push(e);
    const steps = this.steps(list);
    const isTurn = (step) => step.isFailure || TURNS.has(this.events.kind(step.e));
    const turns = steps.slice(0, -EARLIER_IN_FULL).filter(isTurn).slice(EARLIER_IN_FULL - EARLIER_MAX);
    return this.summed(steps, new Set([...turns, ...steps.slice(-EARLIER_IN_FULL)]));
  }

  /** The course of a run without a violation. */
  course() {
    const { events } = this;
    const turns = new Set(["phase", "fault", "stop", "boot", "fatal", "end"]);
    const list = [];
    for (let e = 0; e < events.size; e++) {
      if (turns.has(events.kind(e)) || (events.kind(e) === "role" && events.get(e, "role") === "leader")) list.push(e);
    }
    const marks = new Uint8Array(events.size);
    list.forEach((e) => (marks[e] = 1));
    const steps = this.steps(list);
    const parts = [{ title: "", steps: this.summed(steps, new Set(steps.slice(-EARLIER_MAX))) }];
    return { start: events.size - 1, parts, marks, causes: marks, earlier: [] };
  }

  /** The chosen steps, and gaps for the others. */
  summed(steps, chosen) {
    const told = [];
    for (const step of steps) {
      if (chosen.has(step)) told.push(step);
      else if (told.at(-1)?.isGap) told.at(-1).steps.push(step);
      else told.push({ isGap: true, steps: [step] });
    }
    const eventsOf = (steps) => steps.flatMap((step) => step.events);
    const gap = ({ steps }) => ({ isGap: true, steps, events: eventsOf(steps), text: this.gap(steps) });
    return told.map((step) => (step.isGap ? gap(step) : step));
  }

  gap(steps) {
    const tally = new Map();
    for (const { e } of steps) {
      const what = this.model.messages[this.model.messageOf[e]]?.what || this.events.kind(e);
      tally.set(what, (tally.get(what) || 0) + 1);
    }
    const most = [...tally].sort((a, b) => b[1] - a[1]).slice(0, 3);
    const span = `${moment(steps[0].t)} to ${moment(steps.at(-1).t)}`;
    return `${count(steps.length, "step")} (${span}): ${most.map(([what, many]) => `${many} ${what}`).join(", ")}`;
  }

  /** The facts at the top of the page. */
  summary() {
    const { model, events } = this;
    const { schedule, violation } = model;
    const nodes = model.lanes.filter((lane) => lane.isNode).length;
    const clients = model.lanes.filter((lane) => !lane.isNode && lane.name !== "checks").length;
    const until = violation ? violation.happened : events.lasts;
    const phase = model.phases.findLast((phase) => phase.t <= until)?.name;
    return {
      seed: schedule.seed,
      cluster: `${count(nodes, "node")}, ${count(clients, "client")}, ` +
        `${moment(events.lasts, 0.1)} of simulated time, ${count(events.size, "event")}` +
        (violation && phase ? `. Violated in the phase “${phase}”` : ""),
      violation,
      verdict: model.verdict,
    };
  }

  /** The faults before a violation: those that show in the steps, others that were active on their nodes, the rest. */
  faults({ marks }) {
    const { model, events } = this;
    const until = model.violation ? model.violation.t : events.lasts;
    const nodes = new Set();
    marks.forEach((mark, e) => mark && nodes.add(model.laneOf[e]));
    const groups = { shown: [], active: [], others: [] };
    for (const fault of model.faults) {
      if (fault.t0 > until) continue;
      const effect = fault.effects.find((e) => marks[e]);
      const isNear = fault.t1 >= until && fault.lanes.some((lane) => nodes.has(lane));
      groups[effect >= 0 ? "shown" : isNear ? "active" : "others"].push({ fault, effect, isActive: fault.t1 >= until });
    }
    return groups;
  }

  /** The time span to show first: that of the last steps before the violation. */
  firstSpan({ parts }) {
    const { violation } = this.model;
    if (!violation) return [0, this.events.lasts];
    const steps = parts.at(-1).steps.filter((step) => step.kind !== "violation");
    const [from, to] = Story.span(steps.length ? steps : parts.at(-1).steps);
    const last = violation.t - to > LATE_FIND_S ? to : violation.t;
    const margin = Math.max((last - from) * 0.15, 5e-4);
    return [from - margin, last + margin];
  }

  /** The times of the first and the last step. Faults do not count, because they may show much later. */
  static span(steps) {
    const real = steps.filter((step) => !step.isGap);
    const close = real.filter((step) => step.kind !== "fault");
    const times = (close.length ? close : real).map((step) => step.t);
    return [Math.min(...times), Math.max(...times)];
  }
}
