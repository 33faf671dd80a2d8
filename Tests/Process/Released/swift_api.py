"""Lists the public Swift declarations of a source tree, without building it.

The result names modules and types but no files, so a declaration may move within its module. The reader relies on the layout
that `swift format` produces: each declaration begins a line.
"""

import re
from collections import defaultdict

NOISE = re.compile(
    r'//[^\n]*|(#*)""".*?"""\1|(#+)".*?"\2|"(?:\\\((?:[^()\n]|\((?:[^()\n]|\([^()\n]*\))*\))*\)|\\.|[^"\\\n])*"',
    re.DOTALL,
)
DECLARATION = re.compile(
    r"(?:@\w+(?:\([^)]*\))?\s+)*(?P<modifiers>(?:[a-z]+(?:\(\w+\))?\s+)*?)"
    r"(?P<kind>struct|class|enum|actor|protocol|extension|func|init|subscript|var|let|case|typealias|associatedtype)\b(?P<rest>.*)",
    re.DOTALL,
)
TYPES = ("struct", "class", "enum", "actor", "protocol")


def split_outside_brackets(text, separator=","):
    parts, depth, start = [], 0, 0
    for index, character in enumerate(text):
        if character in "([{<":
            depth += 1
        elif character in ")]}" or (character == ">" and text[index - 1] != "-"):
            depth -= 1
        elif character == separator and depth == 0:
            parts.append(text[start:index].strip())
            start = index + 1
    return [part for part in [*parts, text[start:].strip()] if part]


def closing(text, start):
    """Returns the index of the bracket that closes the one at `start`."""
    depth = 0
    for index in range(start, len(text)):
        depth += (text[index] in "([{") - (text[index] in ")]}")
        if depth == 0:
            return index
    raise ValueError(f"unbalanced brackets after {text[start : start + 80]!r}")


def begins_statement(line):
    return line.startswith(("#", "@")) or DECLARATION.match(line) is not None


def statements(text):
    """Yields the head and the body (None without braces) of each declaration of one scope."""
    head, index = "", 0
    while index < len(text):
        character = text[index]
        if character in "([{":
            end = closing(text, index)
            if character == "{":
                yield head.strip(), text[index + 1 : end]
                head = ""
            else:
                head += text[index : end + 1]
            index = end
        elif character == "\n" and begins_statement(text[index + 1 : index + 200].split("\n")[0].strip()):
            yield head.strip(), None
            head = ""
        else:
            head += character
        index += 1
    yield head.strip(), None


def parameter(text):
    """Reduces a parameter to what a caller sees: its label, its type, and whether it has a default."""
    declared, *default = re.split(r"\s=\s", text, maxsplit=1)
    named = re.match(r"(\w+)(?: \w+)?: (.*)", declared)
    return (f"{named[1]}: {named[2]}" if named else declared) + (" = default" if default else "")


def signature(text):
    start = text.find("(")
    if start < 0:
        return text
    end = closing(text, start)
    # A shift in a default value is no bracket.
    parameters = split_outside_brackets(text[start + 1 : end].replace("<<", "").replace("..<", ""))
    return f"{text[:start].strip()}({', '.join(map(parameter, parameters))}){text[end + 1 :]}"


def member_entries(kind, modifiers, rest, body):
    prefix = "".join(f"{word} " for word in ("static", "mutating") if word in modifiers)
    if kind in ("var", "let"):
        declared = re.split(r"\s=\s", rest, maxsplit=1)[0].strip()
        name = declared.split(":")[0]
        has_setter = body is None or re.search(r"\b(set|didSet|willSet)\b\s*({|$)", body, re.MULTILINE)
        is_settable = kind == "var" and has_setter and not any(word.endswith("(set)") for word in modifiers)
        return [f"{prefix}var {declared}"] + ([f"{prefix}set {name}"] if is_settable else [])
    if kind == "case":
        return [f"case {signature(case)}" for case in split_outside_brackets(rest)]
    if kind in ("typealias", "associatedtype"):
        return [f"{kind}{rest}"]
    return [prefix + signature(kind + rest)]


def read_scope(text, path, implied_kinds, found):
    """Adds a scope's public declarations to `found`. Members of `implied_kinds` are public without saying so."""
    for head, body in statements(text):
        match = DECLARATION.match(re.sub(r"\( | \)", lambda bracket: bracket[0].strip(), " ".join(head.split())))
        # `import struct Module.Type` declares nothing.
        if not match or "import" in match["modifiers"].split():
            continue
        kind, modifiers, rest = match["kind"], match["modifiers"].split(), match["rest"]
        is_public = "public" in modifiers or "open" in modifiers or kind in implied_kinds
        if kind == "extension" or (kind in TYPES and is_public):
            name, inherited = re.match(r" ([\w.]+|\[.*?\])(?:<.*?>)?(?:: (.*?))?(?: where .*)?$", rest).groups()
            inner = f"{path}.{name}"
            found[inner].update(f"conforms to {protocol}" for protocol in split_outside_brackets(inherited or ""))
            if kind != "extension":
                found[inner].add(kind)
            implied = {"enum": ["case"], "protocol": ["func", "init", "subscript", "var", "associatedtype"]}
            read_scope(body, inner, implied.get(kind, []), found)
        elif is_public:
            found[path].update(member_entries(kind, modifiers, rest, body))


def declarations(root):
    """Returns the public members and conformances of each public type of the modules that a client imports."""
    found = defaultdict(set)
    for module in ("Wire/Wire", "Wire/WireTransport", "Wire/StormoClient", "Node/Membership"):
        for file in sorted((root / "Sources" / module).rglob("*.swift")):
            code = NOISE.sub(lambda noise: "" if noise[0].startswith("//") else '""', file.read_text())
            read_scope(code, module.split("/")[1], [], found)
    # An extension of a type that is not public may add conformances, but nothing that a client can use.
    return {
        name: members
        for name, members in found.items()
        if any(not member.startswith("conforms to") for member in members)
    }


def accepts_calls_of(present, released):
    """Whether `present` is `released` with more defaults, or with more parameters that have defaults."""
    if "(" not in present or "(" not in released or released.startswith("case "):
        return False
    heads, tails, lists = [], [], []
    for text in (present, released):
        start = text.index("(")
        end = closing(text, start)
        heads.append(text[:start])
        tails.append(text[end + 1 :])
        lists.append(split_outside_brackets(text[start + 1 : end]))
    offered, wanted = lists
    for candidate in offered:
        if wanted and candidate in (wanted[0], f"{wanted[0]} = default"):
            wanted = wanted[1:]
        elif not candidate.endswith(" = default"):
            return False
    return not wanted and heads[0] == heads[1] and tails[0] == tails[1]
