// The manual at /docs: the table of contents, one page, and the search.

import { render as show, type VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import "../ui/style.css";
import { CONTENTS, loadPages, type Page, render, ROOT, urlOf } from "./pages";
import { indexOf, type Results } from "./search";
import "./style.css";

function Manual({ pages }: { pages: Page[] }): VNode {
  const [query, setQuery] = useState("");
  const isSearching = query.trim() !== "";
  // The index is built for the first search.
  const index = useRef<ReturnType<typeof indexOf>>(undefined);
  const results = useMemo(() => (isSearching ? (index.current ??= indexOf(pages))(query) : undefined), [query]);
  useLayoutEffect(() => void (results && scrollTo(0, 0)), [results]);
  const [contents, article] = [useRef<HTMLElement>(null), useRef<HTMLElement>(null)];
  useLayoutEffect(() => {
    const named = (name?: string): Page | undefined => pages.find((page) => page.name === name);
    const first = named(CONTENTS);
    const page = named(location.pathname.split("/").at(-1)) ?? first;
    if (!first || !page) return;
    article.current?.append(render(page, pages));
    document.title = `${document.querySelector("h1")?.textContent} · Confman`;
    contents.current?.append(...navigation(render(first, pages), page));
    document.getElementById(decodeURIComponent(location.hash.slice(1)))?.scrollIntoView();
  }, []);
  return (
    <div class="manual">
      <header class="row">
        <a class="manual-home" href={urlOf(CONTENTS)}>
          <img src={new URL("ui/icon.svg", ROOT).href} alt="" width={22} height={22} />
          Manual
        </a>
        <input
          class="grow"
          type="search"
          aria-label="Search the manual"
          placeholder="Search"
          value={query}
          onInput={(event) => setQuery(event.currentTarget.value)}
        />
        <a href={new URL("ui", ROOT).href}>Console</a>
      </header>
      {/* Tab reaches the results before the table of contents. */}
      {results && (
        <main>
          <ResultList results={results} onChosen={() => setQuery("")} />
        </main>
      )}
      <nav ref={contents} aria-label="Contents" />
      <main ref={article} hidden={isSearching} />
    </div>
  );
}

/** The headings and lists of the table of contents. */
function navigation(contents: HTMLElement, current: Page): Element[] {
  contents.querySelector(`li a[href="${urlOf(current.name)}"]`)?.setAttribute("aria-current", "page");
  const parts = [...contents.querySelectorAll("h2, ul")];
  for (const part of parts) part.removeAttribute("id");
  return parts;
}

function summaryOf({ sections, hasAllWords }: Results): string {
  if (sections.length === 0) return "No section has these words.";
  return hasAllWords ? "The best matches come first." : "No section has all these words. These have some of them.";
}

function ResultList({ results, onChosen }: { results: Results; onChosen: () => void }): VNode {
  // A section of this page must be visible before the browser can scroll to it.
  const follow = (url: string): void => {
    onChosen();
    setTimeout(() => document.getElementById(new URL(url).hash.slice(1))?.scrollIntoView());
  };
  return (
    <section class="manual-results" aria-label="Results">
      <p class="muted" role="status">
        {summaryOf(results)}
      </p>
      {results.sections.map(({ id, page, heading, text }) => (
        <a href={id} onClick={() => follow(id)}>
          <strong>{page === heading ? page : `${page} › ${heading}`}</strong>
          <span class="muted">{text}</span>
        </a>
      ))}
    </section>
  );
}

const root = document.getElementById("app") ?? document.body;
loadPages().then(
  (pages) => show(<Manual pages={pages} />, root),
  (error: unknown) => show(<p role="alert">The manual could not be loaded. {String(error)}</p>, root),
);
