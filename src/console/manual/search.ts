// Finds the sections of the manual.

import MiniSearch from "minisearch";
import { CONTENTS, type Page, render, urlOf } from "./pages";

export interface Section {
  /** Its URL. */
  id: string;
  page: string;
  heading: string;
  text: string;
  /** Those about the past and the source come after those that help a user. */
  weight: number;
}

const RESULTS_MAX = 20;
const EXCERPT_CHARS = 180;
const FOR_CONTRIBUTORS = /^(changelog|architecture|simulation|promises|development|\d+-.*)$/;

function sectionsOf(page: Page, all: Page[]): Section[] {
  const sections: Section[] = [];
  const weight = FOR_CONTRIBUTORS.test(page.name) ? 0.3 : 1;
  for (const { id, tagName, textContent } of render(page, all).children) {
    const last = sections.at(-1);
    if (/^H\d$/.test(tagName)) {
      const title = sections[0]?.page ?? textContent;
      sections.push({ id: urlOf(page.name, `#${id}`), page: title, heading: textContent, text: "", weight });
    } else if (last) {
      last.text += `${textContent.replace(/\s+/g, " ")} `;
    }
  }
  return sections;
}

/** Returns the search. Each of its results has an excerpt as its text. */
export function indexOf(pages: Page[]): (query: string) => Section[] {
  const sections = pages.filter(({ name }) => name !== CONTENTS).flatMap((page) => sectionsOf(page, pages));
  const byId = new Map(sections.map((section) => [section.id, section]));
  const index = new MiniSearch<Section>({
    fields: ["page", "heading", "text"],
    searchOptions: {
      boost: { heading: 4, page: 2 },
      boostDocument: (id: string) => byId.get(id)?.weight ?? 1,
      combineWith: "AND",
      prefix: true,
      fuzzy: 0.15,
    },
  });
  index.addAll(sections);
  return (query) =>
    index
      .search(query)
      .slice(0, RESULTS_MAX)
      .flatMap(({ id, terms }) => {
        const section = byId.get(id as string);
        return section ? { ...section, text: excerpt(section.text, terms[0] ?? "") } : [];
      });
}

function excerpt(text: string, term: string): string {
  const start = text.lastIndexOf(" ", text.toLowerCase().indexOf(term) - EXCERPT_CHARS / 3) + 1;
  const end = start + EXCERPT_CHARS;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}
