"""Writes the man pages from the help of the commands, so that both say the same."""

import os
import re
import subprocess


def pages(binary, release, date):
    """Yields the name and the text of each page: `confman`, `confman-set`, `confman-cluster-add`."""
    yield from _pages(binary, [], release, date)


def _pages(binary, command, release, date):
    text = _help(binary, command)
    below = [name for name in _commands(text) if name != "help"]
    name = "-".join(["confman", *command])
    related = ["-".join(["confman", *command[:-1]])] if command else []
    related += [f"{name}-{one}" for one in below]
    yield name, _page(name, text, related, release, date)
    for one in below:
        yield from _pages(binary, [*command, one], release, date)


def _help(binary, command):
    # clap breaks lines at this width. The variables of the caller would appear as values in the text.
    environment = {"PATH": os.environ["PATH"], "COLUMNS": "10000"}
    line = [binary, *command, "--help"]
    text = subprocess.run(line, env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout
    # Some options show the value of their variable, which is empty here.
    return re.sub(r"\[env: (\w+)=\]", r"[env: \1]", text)


def _commands(text):
    # The lists of commands come first, under one heading or several.
    found = re.search(r"^Usage: (.*?)^(?:Arguments|Options):$", text, re.M | re.S)
    return re.findall(r"^  ([a-z][a-z-]*)", found[1], re.M) if found else []


def _page(name, text, related, release, date):
    about, usage, rest = re.match(r"(.*?)\n\nUsage: (.*?)\n\n(.*)", text, re.S).groups()
    summary, _, more = about.partition("\n")
    lines = [
        f'.TH {_roff(name.upper())} 1 "{date}" "Confman {release}" "Confman"',
        # No hyphenation, and no stretched lines: names and values stay as they are.
        ".nh",
        ".ad l",
        ".SH NAME",
        f"{_roff(name)} \\- {_roff(summary[0].lower() + summary[1:].rstrip('.'))}",
        ".SH SYNOPSIS",
        _roff(usage),
    ]
    if more.strip():
        lines += [".SH DESCRIPTION", *_paragraphs(more.strip())]
    in_notes = False
    for block in _blocks(rest):
        heading, _, body = block.partition("\n")
        if heading.endswith(":") and re.match(r" +\S", body):
            in_notes = False
            lines.append(f".SH {_roff(heading[:-1].upper())}")
            lines += _terms(body) if heading != "Examples:" and heading != "Exit codes:" else _literal(body)
        else:
            lines += ([] if in_notes else [".SH NOTES"]) + _paragraphs(block)
            in_notes = True
    if related:
        lines += [".SH SEE ALSO", ",\n".join(f".BR {_roff(one)} (1)" for one in related).replace(" (1),", " (1),")]
    return "\n".join(lines) + "\n"


def _blocks(text):
    """Paragraphs. One that begins with spaces belongs to the one before."""
    return re.split(r"\n\n+(?! )", text.strip("\n"))


def _terms(body):
    """A list of commands, arguments or options, each with its description on the same line or on the next ones."""
    lines = []
    for line in body.split("\n"):
        entry = re.match(r" {2,6}(\S.*?)(?: {2,}(\S.*))?$", line)
        if entry:
            lines += [".TP", f"\\fB{_roff(entry[1])}\\fR"] + ([_roff(entry[2])] if entry[2] else [])
        elif line.strip():
            lines.append(_roff(line.strip()))
        elif lines:
            lines.append(".IP")
    # An empty line before the next entry is no paragraph.
    return [line for line, after in zip(lines, [*lines[1:], ".TP"]) if (line, after) != (".IP", ".TP")]


def _literal(body):
    return [".nf", *(_roff(line.removeprefix("  ")) for line in body.split("\n")), ".fi"]


def _paragraphs(text):
    lines = []
    for line in text.split("\n"):
        lines.append(_roff(line) if line.strip() else ".PP")
    return [".PP", *lines]


def _roff(text):
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("`", "\\(ga")
    text = text.replace("~", "\\(ti").replace("^", "\\(ha").replace('"', "\\(dq")
    return "\\&" + text if text.startswith(".") else text
