// Finds the sections of the manual.

import MiniSearch from "minisearch";
import { stemmer } from "stemmer";
import alarms from "../api/alarms.json";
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

export interface Results {
  /** Each has an excerpt as its text. */
  sections: Section[];
  /** Whether they have all words of the query. If no section has, those with some words are found. */
  hasAllWords: boolean;
}

const RESULTS_MAX = 20;
const EXCERPT_CHARS = 180;
const FOR_CONTRIBUTORS = /^(changelog|architecture|simulation|promises|development|\d+-.*)$/;
/** The usual lists of stop words also have "no", "not" and "down", which matter in the names of alarms. */
const QUESTION_WORDS = new Set("a an are can do does how i is my the to what why".split(" "));
/** The page of alarms has their kinds as headings, and the console shows their titles. */
const ALARM_TITLES = new Map(Object.entries(alarms).map(([kind, { title }]) => [urlOf("alarms", `#${kind}`), title]));

function sectionsOf(page: Page, all: Page[]): Section[] {
  const sections: Section[] = [];
  const weight = FOR_CONTRIBUTORS.test(page.name) ? 0.3 : 1;
  for (const { id, tagName, textContent } of render(page, all).children) {
    const last = sections.at(-1);
    if (/^H\d$/.test(tagName)) {
      const title = sections[0]?.page ?? textContent;
      const url = urlOf(page.name, `#${id}`);
      const heading = ALARM_TITLES.has(url) ? `${ALARM_TITLES.get(url)} (${textContent})` : textContent;
      sections.push({ id: url, page: title, heading, text: "", weight });
    } else if (last) {
      last.text += `${textContent.replace(/\s+/g, " ")} `;
    }
  }
  return sections;
}

/** Returns the search. */
export function indexOf(pages: Page[]): (query: string) => Results {
  const sections = pages.filter(({ name }) => name !== CONTENTS).flatMap((page) => sectionsOf(page, pages));
  const byId = new Map(sections.map((section) => [section.id, section]));
  const index = new MiniSearch<Section>({
    fields: ["page", "heading", "text"],
    // The whole word is for a query that ends within it, but after its stem.
    processTerm: (word) => [...new Set([word.toLowerCase(), stemmer(word)])],
    searchOptions: {
      processTerm: (word) => (QUESTION_WORDS.has(word.toLowerCase()) ? null : stemmer(word)),
      boost: { heading: 4, page: 2 },
      boostDocument: (id: string) => byId.get(id)?.weight ?? 1,
      prefix: true,
      fuzzy: 0.15,
    },
  });
  index.addAll(sections);
  return (query) => {
    const withAllWords = index.search(query, { combineWith: "AND" });
    const hasAllWords = withAllWords.length > 0;
    const found = hasAllWords ? withAllWords : index.search(query, { combineWith: "OR" });
    const sections = found.slice(0, RESULTS_MAX).flatMap(({ id, terms }) => {
      const section = byId.get(id as string);
      return section ? { ...section, text: excerpt(section.text, terms[0] ?? "") } : [];
    });
    return { sections, hasAllWords };
  };
}

function excerpt(text: string, term: string): string {
  const start = text.lastIndexOf(" ", text.toLowerCase().indexOf(term) - EXCERPT_CHARS / 3) + 1;
  const end = start + EXCERPT_CHARS;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}
