"""Mechanical changes of formatted Rust, each behind a switch. It reads tokens, so some changes do not compile."""

import dataclasses
import pathlib
import re
from collections.abc import Iterator

TOKEN = re.compile(
    r"""(?P<comment>//[^\n]*|/\*.*?\*/)
    |b?r(?P<raw>\#*)".*?"(?P=raw)|b?"(?:\\.|[^"\\])*"|b?'(?:\\[^u]|\\u\{\w+\}|[^'\\])'
    |'?\w+|<<=|>>=|\.\.=|\.\.|=>|->|::|&&|\|\||<<|[-+*/%^&|<>=!]=|\S""",
    re.DOTALL | re.VERBOSE,
)
# Tokens that bind less than a comparison, and so end its operands.
LOOSER = {"&&", "||", "|", ",", ";", ":", "=>", "=", "+=", "-=", "|=", "&=", "..", "..=", "if", "while", "return", "match"}
# Statements that declare something, or leave their block.
KEPT = {"let", "return", "break", "continue", "use", "const", "static", "type", "fn", "struct", "#"}
# What only tells an operator something, or checks the code itself.
LEFT_OUT_MACRO = re.compile(r"trace|debug|info|warn|error|\w*span|event|(debug_)?assert\w*|panic|unreachable|matches")
LEFT_OUT_FUNCTION = re.compile(r"fmt|register\w*|measure\w*")
METRIC = re.compile(r"\.(inc|inc_by|dec|observe_since|measure\w*)\(|\b(meters?|counters?|histogram|span)\.")
TEST_ONLY = re.compile(r"#\[cfg\((any\(|all\()?test\b")
OTHER_BOUND = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
EARLY_RESULT = {"": "", "bool": "false", "Result<()": "Ok(())", "io::Result<()": "Ok(())", "Option<": "None"}

# For the root of each crate. A process prints the switches that it passes: those that are on, or all if none is.
SWITCH, REACHED = "CONFMAN_MUTANT", "reached mutant "
SWITCHES_OF_A_CRATE = 10_000
SWITCHES = f"""
#[inline(never)]
pub(crate) fn mutant(number: usize) -> bool {{
    use std::sync::atomic::{{AtomicU8, Ordering}};
    // For each switch: 0 until it is first passed, then 1 for off, and 2 for on.
    static STATES: [AtomicU8; 1 << 17] = [const {{ AtomicU8::new(0) }}; 1 << 17];
    if STATES[number].load(Ordering::Relaxed) == 0 {{
        let numbers = std::env::var("{SWITCH}").unwrap_or_default();
        let is_on = numbers.split(',').any(|it| it.parse() == Ok(number));
        STATES[number].store(1 + u8::from(is_on), Ordering::Relaxed);
        if is_on || numbers.is_empty() {{
            eprint!("{{}}", format!("{REACHED}{{number}}\\n"));
        }}
    }}
    STATES[number].load(Ordering::Relaxed) == 2
}}
"""


@dataclasses.dataclass(frozen=True)
class Mutation:
    kind: str
    file: str
    line: int
    # The first and the last line of its function.
    function: tuple[int, int]
    # The text that it changes, and what surrounds that text then. `SWITCH` stands for the call of the switch.
    begin: int
    end: int
    before: str
    after: str
    story: str
    # An operator in the text: where it begins and ends, and its replacement.
    inner: tuple[int, int, str] | None = None

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.story[:150]}"


class Source:
    """A file as tokens. Positions are numbers of tokens."""

    def __init__(self, file: str, text: str) -> None:
        self.file, self.text = file, text
        self.found = [token for token in TOKEN.finditer(text) if not token["comment"]]
        self.words = [token[0] for token in self.found]
        self.partner: dict[int, int] = {}
        opened: list[int] = []
        for at, word in enumerate(self.words):
            if word in ("(", "[", "{"):
                opened.append(at)
            elif word in (")", "]", "}"):
                self.partner[at] = opened.pop()
                self.partner[self.partner[at]] = at

    def after(self, at: int) -> int:
        """The next position in the same brackets."""
        return max(at, self.partner.get(at, at)) + 1

    def find(self, at: int, words: set[str]) -> int:
        """The first of these words from `at` on in the same brackets, or else the closing bracket."""
        while at < len(self.words) and self.words[at] not in words and self.partner.get(at, at) >= at:
            at = self.after(at)
        return at

    def line(self, at: int) -> int:
        return self.text.count("\n", 0, self.found[at].start()) + 1

    def quote(self, begin: int, end: int) -> str:
        return " ".join(self.text[self.found[begin].start() : self.found[end - 1].end()].split())

    def is_operator(self, at: int) -> bool:
        """Formatted code has spaces around binary operators, and none around the brackets of generics."""
        return self.text[self.found[at].start() - 1].isspace() and self.text[self.found[at].end()].isspace()

    def functions(self) -> Iterator[tuple[int, int]]:
        """The `fn` and the opening brace of each function that runs in a node."""
        at = 0
        while at < len(self.words):
            if self.words[at] == "#" and TEST_ONLY.match(self.text, self.found[at].start()):
                at = self.after(self.find(self.after(at + 1), {"{", ";"}))
            elif self.words[at] == "fn" and self.words[at + 1] != "(":
                body = self.find(at, {"{", ";"})
                is_left_out = self.words[at - 1] == "const" or LEFT_OUT_FUNCTION.fullmatch(self.words[at + 1])
                if self.words[body] == "{" and not is_left_out:
                    yield at, body
                at = self.after(body)
            else:
                at += 1


class Function:
    def __init__(self, source: Source, head: int, body: int) -> None:
        self.source, self.words, self.head, self.body = source, source.words, head, body
        self.lines = (source.line(head), source.line(source.partner[body]))

    def wrap(self, kind: str, begin: int, end: int, before: str, after: str, story: str) -> Mutation:
        source = self.source
        first, last = source.found[begin].start(), source.found[end - 1].end()
        return Mutation(kind, source.file, source.line(begin), self.lines, first, last, before, after, story)

    def mutations(self) -> Iterator[Mutation]:
        yield from self.early_return()
        at = self.body
        while at < self.source.partner[self.body]:
            word = self.words[at]
            if self.words[at + 1 : at + 3] in (["!", "("], ["!", "["]) and LEFT_OUT_MACRO.fullmatch(word):
                at = self.source.after(at + 2)
                continue
            if word in ("if", "while"):
                yield from self.negated(at + 1)
            elif word == "{":
                yield from self.dropped(at)
            elif word in OTHER_BOUND and self.source.is_operator(at):
                yield self.other_bound(at)
            elif word in ("+", "-") and self.words[at + 1] == "1" and self.words[at + 2] != ".":
                yield self.wrap("bound", at + 1, at + 2, "(if SWITCH { 0 } else { ", " })", f"`{word} 1` is left out")
            at += 1

    def early_return(self) -> Iterator[Mutation]:
        arrow = self.source.find(self.head, {"->", "{", "where"})
        result = "".join(self.words[arrow + 1 : self.body]) if self.words[arrow] == "->" else ""
        value = next((value for start, value in EARLY_RESULT.items() if result[: len(start) or None] == start), None)
        if value is not None and self.words[self.body + 1] != "}":
            story = f"`{self.words[self.head + 1]}` returns {value} at once".replace("  ", " ")
            yield self.wrap("return", self.body, self.body + 1, "", f" if SWITCH {{ return {value}; }}", story)

    def negated(self, begin: int) -> Iterator[Mutation]:
        """A whole condition. If it binds names, each part that binds none."""
        parts, at = [], begin
        while True:
            # A pattern can have braces.
            value = self.source.find(at, {"="}) if self.words[at] == "let" else at
            end = self.source.find(value, {"&&", "{", "=>"})
            parts.append((at, end))
            if self.words[end] != "&&":
                break
            at = end + 1
        plain = [part for part in parts if self.words[part[0]] != "let"]
        if self.words[end] == "{" and self.is_left_out(end + 1, self.source.partner[end]):
            return
        for first, last in [(begin, end)] if plain == parts else plain:
            yield self.wrap("negate", first, last, "((", ") != SWITCH)", f"not `{self.source.quote(first, last)}`")

    def is_left_out(self, begin: int, end: int) -> bool:
        """Whether these tokens are one statement that only logs, asserts or measures."""
        if self.source.find(begin, {";"}) < end - 1 or begin == end:
            return False
        name = begin + 2 if self.words[begin + 1] == "::" else begin
        is_macro = self.words[name + 1] == "!" and LEFT_OUT_MACRO.fullmatch(self.words[name])
        return bool(is_macro or METRIC.search(self.source.quote(begin, end)))

    def dropped(self, block: int) -> Iterator[Mutation]:
        at, close = block + 1, self.source.partner[block]
        while at < close:
            if self.words[at] in ("if", "for", "while", "loop", "match", "else", "{") or self.words[at][0] == "'":
                # A pattern can have braces.
                at = self.source.find(at, {"in"}) if self.words[at] == "for" else at
                while self.words[at := self.source.find(at, {"{", "let"})] == "let":
                    at = self.source.find(at, {"="})
                at = self.source.after(at)
                continue
            end = self.source.find(at, {";"}) + 1
            if end <= close and end > at + 1 and self.words[at] not in KEPT and not self.is_left_out(at, end):
                yield self.wrap("drop", at, end, "if !SWITCH { ", " }", f"no `{self.source.quote(at, end)}`")
            at = end

    def other_bound(self, at: int) -> Mutation:
        begin, partner = at, self.source.partner
        while self.words[begin - 1] not in LOOSER | {"}"} and partner.get(begin - 1, 0) < begin:
            begin = partner.get(begin - 1, begin - 1)
        end, word = self.source.find(at, LOOSER | {"{"}), self.words[at]
        story = f"`{OTHER_BOUND[word]}` in `{self.source.quote(begin, end)}`"
        # Only equal operands reach the switch. With all others, the mutant has the same run as the product.
        compare = f")) {{ (a, b) => (a {word} b) != (a == b && SWITCH) }})"
        whole = self.wrap("bound", begin, end, "(match (&(", compare, story)
        return dataclasses.replace(whole, inner=(*self.source.found[at].span(), "), &("))


def candidates(file: str, text: str) -> list[Mutation]:
    source = Source(file, text)
    return [found for head, body in source.functions() for found in Function(source, head, body).mutations()]


def test_modules(file: str, text: str) -> Iterator[str]:
    """The file and the folder of each module that this file declares only for tests."""
    path = pathlib.PurePosixPath(file)
    folder = path.parent if path.stem in ("lib", "mod") else path.with_suffix("")
    for found in re.finditer(rf"{TEST_ONLY.pattern}.*\s+(pub\S* )?mod (?P<name>\w+);", text):
        yield f"{folder}/{found['name']}.rs"
        yield f"{folder}/{found['name']}/"


def with_switches(text: str, mutations: dict[int, Mutation]) -> str:
    """The text of a file with these mutations, each behind the switch of its number. Lines keep their numbers."""
    edits = []
    for number, one in mutations.items():
        switch = f"crate::mutant({number})"
        # At one place, what ends comes before what begins, and the larger text encloses the smaller.
        size = (one.end - one.begin) * 2 + (one.kind == "negate")
        edits.append((one.begin, 1, -size, one.begin, one.before.replace("SWITCH", switch)))
        edits.append((one.end, 0, size, one.end, one.after.replace("SWITCH", switch)))
        if one.inner:
            edits.append((one.inner[0], 2, 0, one.inner[1], one.inner[2]))
    parts, done = [], 0
    for begin, _, _, end, new in sorted(edits):
        parts += [text[done:begin], new]
        done = end
    return "".join(parts) + text[done:]
