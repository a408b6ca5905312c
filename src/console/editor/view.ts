// CodeMirror. It lies in a shadow root, where it needs no inline style sheet.

import { defaultKeymap, history, historyKeymap, insertNewline } from "@codemirror/commands";
import { jsonLanguage } from "@codemirror/lang-json";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { HighlightStyle, bracketMatching, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, setDiagnostics } from "@codemirror/lint";
import { searchKeymap } from "@codemirror/search";
import { Annotation, Compartment, EditorState, Transaction } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { check, type Language } from "./check";

export interface Problem {
  /** The first line is 1. */
  line: number;
  message: string;
}

export interface Settings {
  label: string;
  value: string;
  language: Language;
  readOnly?: boolean;
  /** The language only colours the text, and the caller finds its errors. */
  unchecked?: boolean;
  /** Enter submits, and only Shift-Enter adds a line. */
  enterSubmits?: boolean;
}

export type Selected = "all" | "start" | "end";

function hasOnlyCrlf(text: string): boolean {
  return text.includes("\r\n") && !/(?<!\r)\n/.test(text);
}

const THEME = EditorView.theme({
  "&": { minHeight: "inherit", maxHeight: "inherit" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { flexGrow: 1, overflow: "auto", font: "12.5px/1.5 var(--mono)", alignItems: "stretch !important" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-gutters, .cm-panels, .cm-tooltip": { background: "var(--panel)", color: "var(--muted)", border: "none" },
});

const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--warning)" },
  { tag: tags.comment, color: "var(--muted)" },
]);

/** Chromium would give the new text the colour of the old one in a `style` attribute, which the policy forbids. */
function replaceSelection(event: InputEvent, view: EditorView): boolean {
  // Only Chromium has this method.
  const selection = (view.root as { getSelection?: () => Selection | null }).getSelection?.();
  const range = selection?.rangeCount ? selection.getRangeAt(0) : undefined;
  if (event.inputType !== "insertText" || !range || range.collapsed || view.state.readOnly) return false;
  // The editor learns of a selection a moment after the browser. The browser has only the lines that are rendered.
  const own = view.state.selection.main;
  const from = own.empty ? view.posAtDOM(range.startContainer, range.startOffset) : own.from;
  const to = own.empty ? view.posAtDOM(range.endContainer, range.endOffset) : own.to;
  const insert = (event.data ?? "").replaceAll("\r\n", "\n");
  view.dispatch({
    changes: { from, to, insert },
    selection: { anchor: from + insert.length },
    userEvent: "input.type",
  });
  return true;
}

/** Escape closes the dialog, also if text is selected. */
const EDITING_KEYS = defaultKeymap.filter(({ key }) => key !== "Escape");
const FROM_PAGE = Annotation.define<true>();
const FINDINGS_MAX = 200;

export class TextView {
  private readonly view: EditorView;
  private readonly changing = new Compartment();
  private settings?: Settings;
  private value = "";
  /** If all line ends are CRLF, the editor has LF. Otherwise each CR is a character of the text. */
  private isCrlf = false;

  constructor(host: HTMLElement, onInput: (value: string) => void, onSubmit: () => void) {
    const root = host.attachShadow({ mode: "open" });
    const submit = (): boolean => {
      onSubmit();
      return true;
    };
    // The default also indents, and removes the spaces around the cursor.
    const addLine = (view: EditorView): boolean =>
      this.settings?.language === "text" && !view.state.readOnly && insertNewline(view);
    const extensions = [
      keymap.of([
        { key: "Enter", run: (view) => (this.settings?.enterSubmits ? submit() : addLine(view)), shift: addLine },
        { key: "Mod-Enter", run: submit },
      ]),
      [THEME, lineNumbers(), lintGutter(), highlightSpecialChars(), syntaxHighlighting(COLOURS), bracketMatching()],
      [history(), keymap.of([...EDITING_KEYS, ...historyKeymap, ...searchKeymap]), EditorView.lineWrapping],
      EditorState.lineSeparator.of("\n"),
      EditorView.clipboardInputFilter.of((text, { selection: { main }, doc }) => {
        // A text that replaces everything brings its own line ends. A part gets those of the value.
        const isWhole = main.to - main.from === doc.length;
        if (isWhole) this.isCrlf = hasOnlyCrlf(text);
        return isWhole && !this.isCrlf ? text : text.replaceAll("\r\n", "\n");
      }),
      EditorView.updateListener.of(({ docChanged, transactions, state }) => {
        if (!docChanged || transactions.some((it) => it.annotation(FROM_PAGE))) return;
        this.value = state.doc.sliceString(0, undefined, this.isCrlf ? "\r\n" : "\n");
        onInput(this.value);
      }),
      EditorView.domEventHandlers({ beforeinput: replaceSelection }),
      this.changing.of([]),
    ];
    this.view = new EditorView({ parent: root, root, extensions });
  }

  show(settings: Settings): void {
    const [{ label, value, language, readOnly = false }, old] = [settings, this.settings];
    this.settings = settings;
    if (old?.label !== label || old.language !== language || old.readOnly !== settings.readOnly) {
      const attributes = EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" });
      const syntax = { text: [], json: jsonLanguage, yaml: yamlLanguage }[language];
      this.view.dispatch({
        effects: this.changing.reconfigure([attributes, syntax, EditorState.readOnly.of(readOnly)]),
      });
    }
    if (value === this.value || value === old?.value) return;
    [this.value, this.isCrlf] = [value, hasOnlyCrlf(value)];
    const insert = this.isCrlf ? value.replaceAll("\r\n", "\n") : value;
    const annotations = [FROM_PAGE.of(true), Transaction.addToHistory.of(false)];
    this.view.dispatch({ changes: { from: 0, to: this.view.state.doc.length, insert }, annotations });
  }

  /** Marks the errors of the text and these problems, and returns all of them. */
  mark(schemas: unknown[], problems: Problem[]): Problem[] {
    const { state } = this.view;
    const { language = "text", unchecked } = this.settings ?? {};
    const findings = unchecked ? [] : check(state.doc.toString(), language, schemas);
    const within = (at: number): number => Math.min(at, state.doc.length);
    // The caller may have found the same syntax error.
    const taken = new Set(problems.map(({ line }) => line));
    const given = problems.map(({ line, message }) => {
      const { from, to } = state.doc.line(Math.max(1, Math.min(line, state.doc.lines)));
      return { from, to, message };
    });
    const own = findings.filter(({ from }) => !taken.has(state.doc.lineAt(within(from)).number));
    const all = [...given, ...own].sort((one, other) => one.from - other.from).slice(0, FINDINGS_MAX);
    const marks = all.map((it) => ({ ...it, from: within(it.from), to: within(it.to), severity: "error" as const }));
    this.view.dispatch(setDiagnostics(state, marks));
    return marks.map(({ from, message }) => ({ line: state.doc.lineAt(from).number, message }));
  }

  focus(selected: Selected): void {
    const head = selected === "start" ? 0 : this.view.state.doc.length;
    this.view.dispatch({ selection: { anchor: selected === "all" ? 0 : head, head } });
    this.view.focus();
  }

  destroy(): void {
    this.view.destroy();
  }
}
