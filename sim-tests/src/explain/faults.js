// Links faults to the events in which they show: a failed sync, a crash, a lost message.

/** The class of a fault, by its name. */
function faultColour(what) {
  if (/crash|power|pause|restart|outage|slow node|upgraded|put back|\bmoved/.test(what)) return "fault-process";
  if (/sync|disk|bit|misdirected|\bstore|read error|hung call/.test(what)) return "fault-disk";
  return /clock|drift/.test(what) ? "fault-clock" : "fault";
}

/** The faults that can show in an event, by its kind. A fault with `once` affects only one call of each node. */
const STRIKES = {
  synced: { by: /failed sync/, once: true },
  read: { by: /read error/, once: true },
  write: { by: /full disk/ },
  stop: { by: /crash|restart|outage|power|\bstore|upgraded|put back|\bmoved|lost member|lost leaders/ },
  pause: { by: /pause|slow node/ },
  held: { by: /cut|bridge|swizzle|write timeout|held forwards/ },
  cut: { by: /cut|bridge|swizzle|discarded|lost leaders|held request/ },
  loss: { by: /^loss/ },
  reset: { by: /reset|lost response/ },
};

/** Adds to each fault the events in which it shows, and to each of these events the fault as a cause. */
function linkFaults(model) {
  const { events, faults } = model;
  const spent = new Set();
  // `since` is the beginning of a call that failed: the fault was there already.
  for (const { e, since } of model.struck) {
    const kind = events.kind(e);
    const strike = STRIKES[kind === "lost" ? events.get(e, "why") : kind];
    if (!strike) continue;
    const message = model.messages[model.messageOf[e]];
    const lanes = message ? [message.from, message.to] : [model.laneOf[e]];
    const key = (fault) => `${fault.id} ${lanes[0]}`;
    // A bridge cuts the messages between the nodes that are not on it.
    const isHit = (fault) => (/bridge/.test(fault.what)
      ? lanes.every((lane) => model.lanes[lane]?.isNode && !fault.lanes.includes(lane))
      : fault.lanes.some((lane) => lanes.includes(lane)));
    const fits = (fault) => fault.e < since && strike.by.test(fault.what) && isHit(fault) &&
      (strike.once ? !spent.has(key(fault)) : fault.t1 >= events.time[e]);
    const fault = strike.once ? faults.find(fits) : faults.findLast(fits);
    if (!fault) continue;
    if (strike.once) spent.add(key(fault));
    fault.effects.push(e);
    model.alsoCausedBy(e, fault.e);
  }
}
