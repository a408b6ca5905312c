// The text parts of the page: conclusion, faults, legend, filters, steps, table, the selected event.

const ROWS = 60;

/** An element with attributes and children; texts stay texts. */
function element(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [attribute, value] of Object.entries(attributes)) {
    if (attribute.startsWith("on")) made.addEventListener(attribute.slice(2), value);
    else if (value !== null && value !== undefined && value !== false) made.setAttribute(attribute, value);
  }
  made.append(...children.filter((child) => child !== null && child !== undefined));
  return made;
}

const byId = (id) => document.getElementById(id);

/** A text in which each revision explains itself. */
function withRevisions(text) {
  const parts = [];
  let end = 0;
  for (const { 0: token, 1: term, 2: index, index: at } of text.matchAll(REVISION)) {
    parts.push(text.slice(end, at), element("abbr", { title: `term ${term}, index ${index} in the log` }, token));
    end = at + token.length;
  }
  return [...parts, text.slice(end)];
}

class Panels {
  /** `page` has what a click does: `choose(e)`, `led(e)`, `came(e)`, `zoomTo(steps)`, `changed()`. */
  constructor(page) {
    Object.assign(this, page);
    this.act = page;
    this.events = page.model.events;
  }

  /** The top of the page. `explained` is the explanation of the violation. */
  head(explained) {
    const { cluster, violation, verdict, seed } = this.story.summary();
    const badge = violation ? ["", "VIOLATED"] : verdict === "holds" ? [" holds", "HOLDS"]
      : [" unsure", (verdict || "no verdict").toUpperCase()];
    const rest = violation ? `${violation.law}, at ${moment(violation.happened)}` : "no law was violated";
    byId("headline").replaceChildren(element("span", { class: "badge" + badge[0] }, badge[1]), `Seed ${seed}: ${rest}`);
    byId("cluster").textContent = cluster;
    byId("cut-short").hidden = !this.events.cutShort;
    this.conclusion(violation);
    this.faults(this.story.faults(explained), violation);
  }

  /** What had to be true, and what was seen instead. */
  conclusion(violation) {
    if (!violation) {
      byId("law").replaceChildren(element("p", {}, "No law was violated. The timeline shows the whole run."));
      return;
    }
    const { law, expected, seen, detail } = violation;
    const facts = [["expected", expected === law ? "" : expected], ["seen instead", seen], ["detail", detail]]
      .flatMap(([name, text]) => (text ? [[name, plain(text)]] : []));
    const parts = [element("dl", {}, ...facts.flatMap(([name, text]) => [
      element("dt", {}, name), element("dd", { class: name.split(" ")[0] }, ...withRevisions(text)),
    ]))];
    const revision = [...facts.map(([, text]) => text).join(" ").matchAll(REVISION)][0];
    if (revision) {
      const [token, term, index] = revision;
      parts.push(element("p", { class: "faint" }, `${token} is a revision: term ${term}, index ${index} in the log.`));
    }
    const others = this.model.violations.filter((other) => other !== violation);
    if (others.length) {
      const line = ({ e, t, law }) => element("li", {},
        element("button", { class: "link", onclick: () => this.act.led(e) }, `${moment(t)} ${law}`));
      parts.push(element("p", {}, "Also violated:"), element("ul", {}, ...others.map(line)));
    }
    byId("law").replaceChildren(...parts);
  }

  faults({ shown, active, others }, violation) {
    const all = shown.length + active.length + others.length;
    const line = ({ fault, effect, isActive }) => element("li", {},
      element("button", { class: "link", onclick: () => this.act.choose(fault.e) },
        element("time", {}, moment(fault.t0) + " "), this.words.fault(fault)),
      isActive && violation && !effect ? element("span", { class: "faint" }, " (still active)") : null,
      effect ? " → " : null,
      effect ? element("button", { class: "link bad", onclick: () => this.act.choose(effect) },
        `${moment(this.events.time[effect])} ${this.words.say(effect)}`) : null);
    const near = [...shown, ...active];
    const lead = `${all ? count(all, "fault") : "No fault"}${violation ? " before the violation" : ""}.`;
    const more = near.length ? " These affect its nodes:" : "";
    const parts = [element("p", {}, lead + more), element("ol", {}, ...near.map(line))];
    if (others.length) {
      const summary = near.length ? `${others.length} others` : "Show them";
      parts.push(element("details", {}, element("summary", {}, summary), element("ol", {}, ...others.map(line))));
    }
    const unusual = this.events.size && this.events.get(0, "unusual");
    if (unusual) parts.push(element("p", { class: "faint" }, `With ${unusual}.`));
    byId("faults").replaceChildren(...parts);
  }

  legend() {
    const { model, selection } = this;
    const line = (fate) => {
      const { colour, dash, width } = STYLES[fate];
      const name = FATES[fate];
      const end = name === "lost" ? "M22 2l8 8M22 10l8-8" : fate === FATE["on its way"] ? "" : "M32 6l-7-3v6z";
      const middle = { late: "M19 6a4 4 0 1 1-8 0a4 4 0 1 1 8 0", overtaking: "M18 6l-7-3v6z" }[name] || "";
      const inside = { lost: "none", late: "none", doubled: "var(--ground)" }[name] || `var(--${colour})`;
      const headInside = name === "late" ? `var(--${colour})` : inside;
      const path = (d, rest) => `<path d="${d}" stroke="var(--${colour})" ${rest}/>`;
      return this.icon(path("M1 6H26", `stroke-width="${width + 0.4}" stroke-dasharray="${dash}"`) +
        path(end, `stroke-width="1.5" fill="${headInside}"`) + path(middle, `stroke-width="1.5" fill="${inside}"`));
    };
    const toggles = FATES.map((fate, number) => model.fateCounts[number] === 0 ? null : this.toggle(
      selection.fatesOff, number, [line(number), `${fate} ${model.fateCounts[number].toLocaleString("en")}`]));
    const box = (colour, text, extra = "") => element("span", {},
      this.icon(`<rect x="1" y="2" width="22" height="8" rx="1.5" fill="var(--${colour})" ${extra}/>`, 24), text);
    const outcome = (colour, text) =>
      box(colour, text, `fill-opacity=".35" stroke="var(--${colour})" stroke-width="1.5"`);
    const down = '<path d="M3 6H24" stroke="var(--faint)" stroke-dasharray="2 3"/>' +
      '<path d="M2 2l8 8M2 10l8-8" stroke="var(--fault-process)" stroke-width="2"/>';
    byId("legend").replaceChildren(
      ...toggles.filter(Boolean), box("leader", "leader"), box("candidate", "candidate"), box("follower", "follower"),
      box("sync", "sync"), box("lost", "sync failed or cut off"),
      element("span", {}, this.icon(down, 24), "down"),
      outcome("good", "set, deleted"), outcome("read", "read"), outcome("refused", "refused"),
      outcome("unknown", "unknown"), outcome("wrong", "wrong"),
      box("fault", "fault: network", 'opacity=".5"'), box("fault-process", "process", 'opacity=".5"'),
      box("fault-disk", "disk", 'opacity=".5"'), box("fault-clock", "clock", 'opacity=".5"'),
    );
  }

  icon(inside, width = 34) {
    const holder = document.createElement("template");
    holder.innerHTML = `<svg width="${width}" height="12" aria-hidden="true">${inside}</svg>`;
    return holder.content.firstChild;
  }

  /** A button that hides something, and shows it again. */
  toggle(off, key, children, attributes = {}) {
    const button = element("button", {
      ...attributes,
      "aria-pressed": String(!off.has(key)),
      onclick: () => {
        if (!off.delete(key)) off.add(key);
        button.setAttribute("aria-pressed", String(!off.has(key)));
        this.act.changed();
      },
    }, ...children);
    return button;
  }

  kinds() {
    const { categories, categoriesOff } = this.selection;
    const sorted = categories.map((category, number) => ({ ...category, number }))
      .sort((a, b) => Number(b.isMessage) - Number(a.isMessage) || b.count - a.count);
    const boxes = sorted.map(({ name, count, number }) => {
      const box = element("input", {
        type: "checkbox", checked: "",
        onchange: () => {
          if (box.checked) categoriesOff.delete(number);
          else categoriesOff.add(number);
          this.act.changed();
        },
      });
      return element("label", {}, box, ` ${name} `, element("span", { class: "number" }, count.toLocaleString("en")));
    });
    const all = (on) => element("button", {
      onclick: () => {
        categories.forEach((_, number) => (on ? categoriesOff.delete(number) : categoriesOff.add(number)));
        byId("kinds").querySelectorAll("input").forEach((box) => (box.checked = on));
        this.act.changed();
      },
    }, on ? "All" : "None");
    byId("kinds").replaceChildren(element("p", {}, all(true), " ", all(false)), ...boxes);
  }

  /** The names of the lanes, as buttons beside the timeline. */
  names() {
    const { model, view, selection } = this;
    byId("names").replaceChildren(...model.lanes.map((lane, number) => {
      const at = view.lanes[number];
      const last = lane.roles.findLast((part) => part.t0 <= view.t1);
      const crashes = lane.outages.filter((outage) => outage.e >= 0).length;
      const more = lane.isNode && last
        ? element("small", {}, crashes ? `down ${count(crashes, "time")}` : "never down")
        : null;
      return this.toggle(selection.lanesOff, number, [lane.isNode ? lane.title : lane.name, more], {
        class: lane.isNode ? "node" : "client", style: `top:${at.top}px;height:${at.height}px`,
        title: `Hide or show ${lane.title}`, "aria-label": lane.title,
      });
    }));
  }

  /** Shows the steps of an explanation. Returns their numbers, by event, for the timeline. */
  steps({ start, parts, earlier }, isDefault) {
    const numbers = new Map();
    const { violation } = this.model;
    byId("story-title").textContent = !isDefault ? `Steps to event ${start}`
      : violation ? "Steps to the violation" : "The course of the run";
    const list = parts.flatMap(({ title, steps }) => [
      title ? element("li", { class: "title" }, element("button", {
        class: "link", title: "Show in the timeline", onclick: () => this.act.zoomTo(steps),
      }, title)) : null,
      ...this.items(steps, (step) => {
        const number = numbers.get(step.e)?.number ?? numbers.size + 1;
        numbers.set(step.e, { number, kind: step.kind, isFailure: step.isFailure });
        return number;
      }),
    ]);
    if (earlier.length) list.push(this.earlier(earlier));
    byId("steps").replaceChildren(...list.filter(Boolean));
    byId("story").scrollTop = 0;
    return numbers;
  }

  /** Steps as list items. `number` numbers one, and is missing in lists that are folded. */
  items(steps, number = () => "·") {
    // Close steps need more digits.
    const [from, to] = Story.span(steps);
    const digits = Math.min(1e-3, Math.max((to - from) / 10, 1e-6));
    return steps.map((step) => {
      if (step.isGap) return this.gap(step);
      // These steps have no event of their own.
      const sign = { missing: "!", fact: "·" }[step.kind];
      return element("li", { class: `${step.kind}${step.isFailure ? " bad" : ""}`, "data-event": step.e },
        element("span", { class: "badge" }, sign ?? String(number(step))),
        sign ? element("div", {}, step.text) : this.line(step.e, step.text, digits));
    });
  }

  /** Steps that are folded into one line. */
  gap(step) {
    return element("li", { class: "gap" }, element("span", { class: "badge" }, "⋮"), this.fold(step.text, step.steps));
  }

  fold(text, steps) {
    return element("details", {}, element("summary", {}, text), element("ol", {}, ...this.items(steps)));
  }

  earlier(steps) {
    const many = steps.reduce((sum, step) => sum + (step.isGap ? step.steps.length : 1), 0);
    const text = `Earlier: ${count(many, "step")} that may have led to this`;
    return element("li", { class: "earlier" }, this.fold(text, steps));
  }

  /** A button with the sentence of an event, which selects it. */
  line(e, text = this.words.say(e), digits = 1e-3) {
    return element("button", { class: "link", onclick: () => this.act.choose(e) },
      element("time", {}, `${moment(this.events.time[e], digits)} `), ...withRevisions(text),
      element("span", { class: "number" }, ` #${e}`));
  }

  /** The selected event with its causes and effects. */
  event(e) {
    const items = byId("steps").querySelectorAll("li");
    items.forEach((item) => item.classList.toggle("chosen", item.dataset.event === String(e)));
    byId("chosen").classList.toggle("empty", e < 0);
    if (e < 0) {
      const hint = "Select an event in the timeline, the steps or the table.";
      byId("event").replaceChildren(element("p", { class: "faint" }, hint));
      return;
    }
    const { model, words } = this;
    const at = element("time", {}, ` at ${moment(this.events.time[e], 1e-6)}`);
    const parts = [element("p", {}, element("strong", {}, words.say(e)), at)];
    const list = (title, some) => {
      if (!some.length) return;
      parts.push(element("h3", {}, some.length > 12 ? `${title} (${some.length}, the first 12)` : title),
        element("ul", {}, ...some.slice(0, 12).map((other) => element("li", {}, this.line(other)))));
    };
    if (model.isSample(e)) {
      parts.push(element("p", { class: "faint" }, "Nodes report every 10 ms, so the change was up to 10 ms earlier."));
    }
    list("Causes", model.causes(e));
    list("Effects", this.effects(e));
    const message = model.messages[model.messageOf[e]];
    if (message) {
      const { send, receive, again, end } = message;
      list("The same message", [send, receive, again ? again.e : -1, end].filter((other) => other >= 0 && other !== e));
    }
    parts.push(element("p", { class: "acts" },
      element("button", { onclick: () => this.act.led(e) }, "Only its causes"),
      element("button", { onclick: () => this.act.came(e) }, "Only its effects")));
    const json = this.events.json(e);
    const pretty = e === 0 ? JSON.stringify(json, null, 1)
      : JSON.stringify(json).replace(/,"/g, ',\n "').replace(/^\{/, "{\n ").replace(/\}$/, "\n}");
    parts.push(element("pre", { "aria-label": "The event in the trace" }, pretty));
    byId("event").replaceChildren(...parts);
    byId("chosen").scrollTop = 0;
  }

  /** The events that this event has caused. */
  effects(e) {
    const all = new Set(this.events.effects(e));
    for (const [effect, causes] of this.model.alsoFrom) if (causes.includes(e)) all.add(effect);
    return [...all].sort((a, b) => a - b);
  }

  /** The visible events around an event. */
  table(around, chosen) {
    const { events, selection, model, words } = this;
    const rows = [];
    let before = around - 1;
    const back = (most) => {
      for (; before >= 0 && rows.length < most; before--) if (selection.showsEvent(before)) rows.unshift(before);
    };
    back(ROWS / 2);
    for (let e = around; e < events.size && rows.length < ROWS; e++) if (selection.showsEvent(e)) rows.push(e);
    back(ROWS);
    byId("rows").replaceChildren(...rows.map((e) => {
      const cause = events.cause[e];
      return element("tr", {
        class: `${selection.told?.[e] ? "told" : ""}${words.isFailure(e) ? " bad" : ""}`,
        "aria-selected": e === chosen ? "true" : null, "data-event": e,
      },
      element("td", { class: "number" }, `#${e}`), element("td", { class: "number" }, moment(events.time[e], 1e-6)),
      element("td", {}, words.who(e)), element("td", {}, model.kinds[model.kindOf[e]].name),
      element("td", { title: words.say(e) }, words.say(e)),
      element("td", { class: "number" },
        cause >= 0 ? element("button", { class: "link", "data-cause": cause }, `#${cause}`) : ""));
    }));
    const near = byId("near");
    const target = rows.length ? byId("rows").children[Math.max(0, rows.findIndex((e) => e >= around))] : null;
    if (target) near.scrollTop = target.offsetTop - near.clientHeight / 2;
  }
}
