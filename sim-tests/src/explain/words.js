// Describes an event in a sentence.

/** "12.345 s", with as many digits as times that are `step` seconds apart need. */
function moment(seconds, step = 0.001) {
  const digits = Math.max(0, Math.min(9, Math.ceil(-Math.log10(step) - 1e-9)));
  return seconds.toFixed(digits) + " s";
}

/** A duration in the unit that suits it. */
function duration(seconds) {
  if (seconds >= 10) return seconds.toFixed(1) + " s";
  if (seconds >= 1) return seconds.toFixed(2) + " s";
  if (seconds >= 0.001) return (seconds * 1e3).toFixed(seconds < 0.1 ? 1 : 0) + " ms";
  return (seconds * 1e6).toFixed(0) + " µs";
}

/** "1 node", "3 nodes". */
function count(number, one, many = one + "s") {
  return number.toLocaleString("en") + " " + (number === 1 ? one : many);
}

/** "n1, n2 and n3". */
function listed(names) {
  if (names.length < 2) return names.join("");
  return names.slice(0, -1).join(", ") + " and " + names.at(-1);
}

/** Makes the debug output of Rust in a text readable: `Some(Vote { term: 1 })` becomes `vote (term 1)`. */
function plain(text) {
  if (!/[{(]|None/.test(text)) return text;
  let shown = text.replace(/LogId \{ term: Term\((\d+)\), index: LogIndex\((\d+)\) \}/g, "$1:$2")
    .replace(/Name \{ namespace: "([^"]*)", key: "([^"]*)" \}/g, "$1/$2");
  const unnamed = (members) => members.replace(/\b(\w+): /g, "$1 ");
  const spaced = (name) => name.replace(/(?!^)[A-Z]/g, " $&").toLowerCase();
  for (let before = ""; before !== shown;) {
    before = shown;
    // From the inside out. These brackets mark what is done.
    shown = shown.replace(/\b(?:Some|Term|LogIndex|NodeId)\(([^()]*)\)/g, "$1")
      .replace(/\b([A-Z]\w*) \{ ([^{}]*) \}/g, (_, name, members) => `${spaced(name)} ⟨${unnamed(members)}⟩`);
  }
  return shown.replaceAll("⟨", "(").replaceAll("⟩", ")").replace(/\bNone\b/g, "none");
}

/** A version token, such as 5:42, but no address and no ID with more parts. */
const REVISION = /(?<![\w.:])(\d+):(\d+)(?!\w|[:.]\w)/g;

/** How a process ended. */
const STOPS = { Crash: "crashes", PowerLoss: "loses power", fatal: "stops itself" };
const OUTAGES = { Crash: "crash", PowerLoss: "power loss", fatal: "stopped itself" };

/** Why a message was lost. */
const LOSSES = {
  cut: "partition", loss: "lost on the way", closed: "the connection was closed", dead: "the process is not running",
  reset: "the connection was reset",
};

class Words {
  constructor(model) {
    this.model = model;
    this.events = model.events;
  }

  who(e) {
    const client = this.events.get(e, "client");
    if (client !== undefined) return "c" + client;
    const lane = this.model.laneOf[e];
    return lane < 0 ? "the run" : this.model.lanes[lane].name;
  }

  message(message) {
    const what = message.what === "307" ? "307 (redirect)" : message.what || "a message";
    return `${what}${message.says ? `: ${message.says}` : ""} (message ${message.number})`;
  }

  /** That a message was sent, without what happened to it. */
  sent(e, message) {
    return `${this.who(e)} sends ${this.events.get(e, "to")} ${this.message(message)}`;
  }

  /** What happened to a message, after the words that it was sent. */
  fate(message) {
    const took = duration(message.t1 - message.t0);
    const twice = message.again ? `; a second copy arrives at ${moment(message.again.t)}` : "";
    switch (FATES[message.fate]) {
      case "lost":
        return `; it is LOST (${this.why(message.why)})`;
      case "late": {
        const why = message.why ? message.why + ", " : "";
        return message.receive < 0 ? `; ${why}it does not arrive` : `; ${why}it arrives ${took} later${twice}`;
      }
      case "overtaking":
        return message.receive < 0 ? "; it does not arrive" : `; it arrives ${took} later, before earlier ones${twice}`;
      case "on its way":
        return "; it does not arrive before the end";
      default:
        return `; it arrives ${took} later${twice}`;
    }
  }

  /** A request or a result with its detail, which may begin with the same word. */
  request(what, detail) {
    if (!detail) return String(what);
    return detail.startsWith(what) ? plain(detail) : `${what}: ${plain(detail)}`;
  }

  why(why) {
    return LOSSES[why] || why;
  }

  fault(fault) {
    const nodes = this.model.lanes.filter((lane) => lane.isNode).length;
    const places = fault.lanes.length === nodes ? "all nodes" : listed(fault.places);
    const where = fault.places.length ? ` on ${places}` : "";
    const seconds = fault.over < 0 && fault.forMs ? fault.forMs / 1e3 : fault.t1 - fault.t0;
    const lasts = seconds > 0 ? ` for ${duration(seconds)}` : "";
    const how = /\{ (.*) \}/.exec(fault.detail);
    return `${fault.what}${where}${lasts}${how ? ` (${how[1]})` : ""}`;
  }

  /** A call of a file, with the current name of the file. */
  file(e, verb) {
    const [, path, rest] = /^(\S*)(.*)$/.exec(this.events.get(e, "detail") || "");
    const [, at, bytes, tail] = /^ (\d+) \+(\d+)(.*)$/.exec(rest) || [];
    const file = `${this.who(e)} ${verb} ${this.model.fileName(e, path)}`;
    if (bytes === undefined) return file + rest.replace(/: injected fault: /, " FAILS: ");
    return `${file}: ${bytes} bytes at ${at}${tail && ","}${tail}`;
  }

  /** Whether an event is a failure. */
  isFailure(e) {
    const { events, model } = this;
    switch (events.kind(e)) {
      case "synced":
        return events.get(e, "ok") === false;
      case "read":
      case "write":
        return /injected fault/.test(events.get(e, "detail"));
      case "send":
        return model.messages[model.messageOf[e]].fate === FATE.lost;
      case "log":
        return /warn|error/i.test(events.get(e, "level"));
      case "told":
        return events.get(e, "outcome") === "wrong";
      default:
        return ["fatal", "stop", "lost", "store-stuck", "power-loss", "damage"].includes(events.kind(e));
    }
  }

  /** The sentence for an event. */
  say(e) {
    const get = (member) => this.events.get(e, member);
    const who = this.who(e);
    const at = this.model.messageOf[e];
    const message = at >= 0 ? this.model.messages[at] : null;
    const detail = get("detail") ? `: ${plain(get("detail"))}` : "";
    const kind = this.events.kind(e);
    switch (kind) {
      case "run":
        return `the run of seed ${this.model.schedule.seed} begins`;
      case "phase":
        return `phase: ${get("detail")}`;
      case "fault":
        return `fault: ${this.fault(this.model.faultById.get(get("fault")))}`;
      case "fault-over": {
        const fault = this.model.faultById.get(get("fault"));
        return fault ? `end of the fault: ${fault.what} on ${listed(fault.places)}` : "end of a fault";
      }
      case "violation":
        return `VIOLATION: ${get("law")}`;
      case "end":
        return `the run ends: ${get("verdict")}`;
      case "boot":
        return `${who} starts (incarnation ${get("incarnation")})`;
      case "serving":
        return `${who} serves requests`;
      case "stop":
        return `${who} ${STOPS[get("detail")] || "stops" + detail}`;
      case "fatal":
        return `${who} stops itself${detail}`;
      case "pause":
        return `${who} is paused`;
      case "resume":
        return `${who} continues`;
      case "role": {
        const knows = get("role") === "leader" || !get("leader") ? "" : `, led by ${get("leader")}`;
        const group = get("group") ? ` of group ${get("group")}` : "";
        return `${who} reports: ${get("role")}${group} in term ${get("term")}${knows}`;
      }
      case "commit":
        return `${who} reports: committed up to ${get("term")}:${get("index")}`;
      case "apply":
        return `${who} reports: applied up to ${get("term")}:${get("index")}`;
      case "send":
        return this.sent(e, message) + this.fate(message);
      case "receive": {
        const copy = get("again") ? "a second copy of " : "";
        return `${who} receives ${copy}${this.message(message)} from ${get("from")}`;
      }
      case "lost":
        return `${this.message(message)} from ${who} to ${get("to")} is LOST (${this.why(get("why"))})`;
      case "held":
        return `${this.message(message)} from ${who} to ${get("to")} is held by a partition`;
      case "overtakes":
        return `${this.message(message)} from ${who} to ${get("to")} may overtake earlier ones`;
      case "sync":
        return this.file(e, "begins to sync");
      case "synced":
        return this.synced(e);
      case "write":
      case "read":
        return this.file(e, kind + "s");
      case "open":
      case "create":
      case "truncate":
      case "remove":
        return this.file(e, kind + "s");
      case "rename":
        return `${who} renames ${get("detail")}`;
      case "commit-batch":
        return `${who} commits a batch to its store${detail}`;
      case "read-index":
        return `${who} reports a read index${detail}`;
      case "ask": {
        const to = get("to") ? ` ${get("to")}` : "";
        return `${who} asks${to}: ${this.request(get("what"), get("detail"))} (${get("op")})`;
      }
      case "told": {
        const by = get("from") ? `${get("from")} answers ${who}` : `${who} is told`;
        return `${by}: ${this.request(get("outcome"), get("detail"))} (${get("op")})`;
      }
      case "power-loss":
        return `power loss of ${listed(get("nodes") || [])}${detail}`;
      case "operator":
        return `an operator requests${detail}; the response: ${get("told")}`;
      case "log":
        return `${who} logs${get("level") === "info" ? "" : ` (${get("level")})`}${detail}`;
      default: {
        const rest = this.events.shapes[this.events.shapeOf[e]].members
          .filter((member) => !["node", "incarnation", "client", "cause", "detail"].includes(member))
          .map((member) => `${member} ${JSON.stringify(get(member))}`);
        return `${who}: ${kind}${detail}${rest.length ? ` (${rest.join(", ")})` : ""}`;
      }
    }
  }

  synced(e) {
    const sync = this.model.syncOf.get(e);
    if (!sync) return `${this.who(e)}: the sync ${this.events.get(e, "ok") === false ? "FAILS" : "is done"}`;
    const [who, file, took] = [this.who(e), this.model.fileName(e, sync.file), duration(sync.t1 - sync.t0)];
    return sync.ok ? `${who} has synced ${file} (${took})` : `${who}: the sync of ${file} FAILS after ${took}`;
  }
}
