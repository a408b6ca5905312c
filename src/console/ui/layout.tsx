// The parts of a screen.

import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { CopyButton } from "./controls";
import { link, route } from "./route";

export type Tone = "accent" | "success" | "warning" | "danger";

interface ScreenProps {
  title: string;
  subtitle?: ComponentChildren;
  actions?: ComponentChildren;
  tabs?: ComponentChildren;
  children: ComponentChildren;
}

/** A screen. It fills the window: a `Table` in it takes the remaining height. */
export function Screen({ title, subtitle, actions, tabs, children }: ScreenProps): VNode {
  useEffect(() => void (document.title = `${title} · Confman`), [title]);
  return (
    <section class="screen">
      <header>
        <div class="row">
          <div class="grow">
            <h1>{title}</h1>
            {subtitle && <p class="muted">{subtitle}</p>}
          </div>
          {actions && <div class="row">{actions}</div>}
        </div>
        {tabs}
      </header>
      <div class="content stack">{children}</div>
    </section>
  );
}

export function Tabs({
  label,
  tabs,
}: {
  label: string;
  tabs: { title: string; href: string; current: boolean }[];
}): VNode {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(({ title, href, current }) => (
        <a href={href} aria-current={current ? "page" : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

/** The screens of one namespace. */
export function NamespaceTabs({ namespace }: { namespace: string }): VNode {
  const { screen } = route.use();
  const tabs = ["Entries", "History", "Instances", "Connect"].map((title) => {
    const name = title.toLowerCase();
    return { title, href: link(name, { ns: namespace }), current: screen === name };
  });
  return <Tabs label="Namespace" tabs={tabs} />;
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }): VNode {
  return (
    <div class="empty stack">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Notice({ tone, children }: { tone?: Tone; children: ComponentChildren }): VNode {
  return <div class={`notice ${tone ?? ""}`}>{children}</div>;
}

export function Badge({ tone, title, children }: { tone?: Tone; title?: string; children: ComponentChildren }): VNode {
  return (
    <span class={`badge ${tone ?? ""}`} title={title}>
      {children}
    </span>
  );
}

/** Lines to copy. */
export function Code({ text }: { text: string }): VNode {
  return (
    <div class="code">
      <pre>{text}</pre>
      <CopyButton text={text} />
    </div>
  );
}

/** A hook: the current time in milliseconds, renewed at this interval. */
export function useNow(everyMs: number): number {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return Date.now();
}

const RELATIVE = new Intl.RelativeTimeFormat("en", { style: "short" });
const UNITS = { year: 31_536_000, month: 2_592_000, day: 86_400, hour: 3600, minute: 60 } as const;

/** Like "5 min. ago". The exact time is its tooltip. */
export function Age({ time }: { time: string }): VNode {
  const seconds = (Date.parse(time) - useNow(30_000)) / 1000;
  const [unit, length = 1] = Object.entries(UNITS).find(([, length]) => Math.abs(seconds) >= length) ?? [];
  return (
    <time dateTime={time} title={new Date(time).toLocaleString()}>
      {unit ? RELATIVE.format(Math.trunc(seconds / length), unit as "day") : "just now"}
    </time>
  );
}

/** Like "1 entry" or "1,200 entries". */
export function count(number: number, one: string, many = `${one}s`): string {
  return `${number.toLocaleString("en")} ${number === 1 ? one : many}`;
}
