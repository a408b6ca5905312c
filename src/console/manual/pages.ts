// The pages of the manual, as the node sends them and as HTML.

import DOMPurify from "dompurify";
import GithubSlugger from "github-slugger";
import { marked } from "marked";

export interface Page {
  name: string;
  /** Its path in the repository, to which its links are relative. */
  path: string;
  markdown: string;
}

/** The root of the node, which a proxy may serve below a path of its own. */
export const ROOT = new URL("..", import.meta.url);
export const CONTENTS = "contents";
/** The files that a node has besides the pages. */
const ATTACHMENT = /^src\/docs\/.*\.(png|svg|json|yml)$/;

export async function loadPages(): Promise<Page[]> {
  const response = await fetch(new URL("docs/files/pages.json", ROOT));
  if (!response.ok) throw new Error(`The node responds with ${response.status}.`);
  return (await response.json()) as Page[];
}

export function urlOf(name: string, anchor = ""): string {
  return new URL(`${name === CONTENTS ? "docs" : `docs/${name}`}${anchor}`, ROOT).href;
}

/** Its headings have the ids that they have on GitHub, so the same links work in both places. */
export function render(page: Page, all: Page[]): HTMLElement {
  // The document of a template loads no pictures, so their addresses can still change.
  const content = DOMPurify.sanitize(marked.parse(page.markdown, { async: false }), { RETURN_DOM_FRAGMENT: true });
  if (!content) throw new Error("This browser cannot show the manual.");
  const slugger = new GithubSlugger();
  for (const heading of content.querySelectorAll("h1, h2, h3, h4")) heading.id = slugger.slug(heading.textContent);
  for (const picture of content.querySelectorAll("img")) {
    picture.src = resolve(picture.getAttribute("src") ?? "", page, all) ?? "";
  }
  for (const link of content.querySelectorAll("a")) {
    const url = resolve(link.getAttribute("href") ?? "", page, all);
    if (url) link.href = url;
    else link.replaceWith(...link.childNodes);
  }
  // They scroll sideways, also with the keyboard.
  for (const wide of content.querySelectorAll<HTMLElement>("pre, table")) wide.tabIndex = 0;
  const article = content.ownerDocument.createElement("article");
  article.append(content);
  return article;
}

/** `undefined` for a file that only the repository has. */
function resolve(href: string, from: Page, all: Page[]): string | undefined {
  const { protocol, pathname, hash } = new URL(href, `file:///${from.path}`);
  if (protocol !== "file:") return href;
  const path = pathname.slice(1);
  const page = all.find((it) => it.path === path);
  if (page) return urlOf(page.name, hash);
  return ATTACHMENT.test(path) ? new URL(`docs/files/${path.split("/").at(-1)}`, ROOT).href : undefined;
}
