#!/usr/bin/env python3
"""Writes what follows from messages.json: the files `*.generated.swift`, and in other files what stands between the lines that
say `generated` and `end of generated`.
Run it after every change of messages.json; `--check` only reports what is not up to date.

    python3 generate.py [--check]
"""
import json
import pathlib
import re
import sys

import swift_codecs

HERE = pathlib.Path(__file__).parent
SOURCES = HERE.parent / "Sources" / "Wire"
GENERATED = SOURCES / "Wire/Messages/Generated"
TABLE = json.loads((HERE / "messages.json").read_text())
MESSAGES = [message for group in TABLE["groups"] for message in group["messages"]]
BODIES = {body["name"]: body for body in TABLE["bodies"]}


# Documentation --------------------------------------------------------------------------------------------------------

def rows(head, lines):
    return [f"| {' | '.join(head)} |", "|" + "---|" * len(head)] + [f"| {' | '.join(line)} |" for line in lines]


def type_words(field):
    """A field's encoding, in the notation of messages.md."""
    name = field["type"]
    if name == "bytes":
        name = f"{field['count']} bytes"
    elif name == "rest":
        name = "the whole body"
    elif name == "bytes32" and field["max"] < 1 << 20:
        name += f" (≤ {field['max']:,})"
    elif name == "text" and "max" in field:
        name += f" (≤ {field['max']:,})"
    elif name not in ("text", "bytes32", "bool", "key", "prefix") and not name.startswith("u"):
        name = f"[{name}](#{name.lower()})"
    elif "min" in field or name.startswith("u") and "max" in field:
        least = "0, or " if field.get("zero") else ""
        name += f" ({least}{field.get('min', 0):,} to {field['max']:,})" if "max" in field else f" ({least}≥ {field['min']:,})"
    if "list" in field:
        return f"[{name}] (≤ {field['list']:,})"
    return name + ("?" if field.get("optional") else "")


def field_rows(fields):
    return [[f"`{field['name']}`", type_words(field), field.get("about", "")] for field in fields]


def numbers():
    lines = []
    for message in MESSAGES:
        answers = ", ".join(f"`{name}`" for name in message.get("answers", []))
        lines.append([str(message["number"]), f"`{message['name']}`", message.get("from", ""), answers])
    return rows(["number", "message", "sent by", "answered by"], lines)


def types():
    lines = []
    for name, scalar in TABLE["scalars"].items():
        lines += [f"### {name}", "", f"{scalar['type']}: {scalar['about']}.", ""]
    for name, given in TABLE["enums"].items():
        values = "[errors.md](errors.md)" if "from" in given else ", ".join(f"{n} {word}" for word, n in given["values"].items())
        lines += [f"### {name}", "", f"{given['type']}: {values}.", ""]
        if "about" in given:
            lines += [*wrapped(sentence(given["about"])), ""]
    for name, given in TABLE["structs"].items():
        lines += [f"### {name}", ""]
        if "about" in given:
            lines += [sentence(given["about"]), ""]
        lines += rows(["field", "type", "meaning"], field_rows(given["fields"])) + [""]
    for name, given in TABLE["unions"].items():
        lines += [f"### {name}", "", sentence(given["about"]), ""]
        cases = []
        for case in given["cases"]:
            fields = ", ".join(
                f"{type_words(field)} `{field['name']}`" + (f" ({field['about']})" if "about" in field else "")
                for field in case.get("fields", []))
            cases.append([str(case["number"]), case["name"], fields, case.get("about", "")])
        lines += rows(["number", "case", "fields", "meaning"], cases) + [""]
    return lines[:-1]


def sentence(text):
    return text[0].upper() + text[1:] + ("" if text.endswith(".") else ".")


def messages():
    lines = []
    for group in TABLE["groups"]:
        lines += [f"## {group['title']}", ""]
        if "about" in group:
            lines += [group["about"], ""]
        for message in group["messages"]:
            text = f"**{message['number']} {message['name']}**"
            if "about" in message:
                text += f": {message['about']}"
            if message.get("answers"):
                text += " → " + " or ".join(f"`{name}`" for name in message["answers"])
            lines += [text, ""]
            if message.get("fields"):
                lines += rows(["field", "type", "meaning"], field_rows(message["fields"])) + [""]
    return lines[:-1]


def between_nodes():
    names = [f"`{message['name']}`" for message in MESSAGES if message.get("between") == "nodes"]
    return wrapped(", ".join(names) + ".")


def wrapped(text, width=130):
    lines, line = [], ""
    for word in text.split(" "):
        if line and len(line) + 1 + len(word) > width:
            lines.append(line)
            line = word
        else:
            line = f"{line} {word}".strip()
    return lines + [line]


def errors():
    return rows(["code", "name", "meaning"], [[str(e["code"]), f"`{e['name']}`", e["about"]] for e in TABLE["errors"]])


def limits():
    return rows(["what", "limit", "name"], [
        [limit["about"], f"{limit['min']} to {limit['value']}" if "min" in limit else str(limit["value"]), f"`{limit['name']}`"]
        for limit in TABLE["limits"]])


def bodies():
    return rows(["greatest body", "of"], [
        [f"{body['value']} ({body['about']})", " ".join(f"`{m['name']}`" for m in MESSAGES if m["body"] == body["name"])]
        for body in TABLE["bodies"]])


# Swift ----------------------------------------------------------------------------------------------------------------

def swift_comment(text, indent="    "):
    text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", text)
    return [f"{indent}/// {line}" for line in wrapped(sentence(text), 110)]


def message_types():
    lines = []
    for group in TABLE["groups"]:
        lines += [f"    // {group['title']}."]
        for message in group["messages"]:
            lines.append(f"    case {message['name']} = {message['number']}")
        lines.append("")
    return lines[:-1]


def swift_cases(names, result):
    """One case of a switch, its names over several lines."""
    lines = wrapped(", ".join(f".{name}" for name in names), 100)
    return [("        case " if index == 0 else "            ") + line for index, line in enumerate(lines)][:-1] + [
        ("        case " if len(lines) == 1 else "            ") + lines[-1] + ":", f"            {result}"]


def message_bodies():
    lines = []
    for body in TABLE["bodies"]:
        lines += swift_cases([m["name"] for m in MESSAGES if m["body"] == body["name"]], str(f"{body['value']:_}"))
    return lines


def message_partners():
    names = [message["name"] for message in MESSAGES if message.get("between") == "nodes"]
    return swift_cases(names, "true") + ["        default: false"]


def error_codes():
    lines = []
    for error in TABLE["errors"]:
        lines += swift_comment(error["about"]) + [f"    case {error['name']} = {error['code']}"]
    return lines


def swift_table():
    """The table as text, for what is decoded by it. Without the words for people."""
    def bare(value):
        if isinstance(value, dict):
            return {key: bare(item) for key, item in value.items() if key not in ("about", "title", "swift")}
        return [bare(item) for item in value] if isinstance(value, list) else value

    lines = ["    static let text = #\"\"\""]
    document = bare({key: TABLE[key] for key in ("version", "bodies", "errors", "scalars", "enums", "structs", "unions")})
    document["messages"] = bare(MESSAGES)
    for name, value in document.items():
        inner = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else None
        comma = "}" if name == "messages" else ","
        start = "{" if name == "version" else ""
        if inner is None:
            lines.append(f"        {start}\"{name}\":{json.dumps(value)}{comma}")
            continue
        dense = [json.dumps(item, separators=(",", ":"), ensure_ascii=False) for _, item in inner]
        if isinstance(value, dict):
            dense = [f"\"{key}\":{text}" for key, text in zip(value, dense)]
        opened, closed = ("{", "}") if isinstance(value, dict) else ("[", "]")
        lines.append(f"        \"{name}\":{opened}")
        lines += [f"        {text}{',' if index + 1 < len(dense) else ''}" for index, text in enumerate(dense)]
        lines.append(f"        {closed}{comma}")
    return lines + ["        \"\"\"#"]


# Lua ------------------------------------------------------------------------------------------------------------------

RESERVED = {"and", "end", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat", "return", "then", "until", "while"}


def lua_key(name):
    return f'["{name}"]' if name in RESERVED else name


def lua(value):
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (int, str)):
        return json.dumps(value, ensure_ascii=False)
    if isinstance(value, list):
        return "{" + ", ".join(lua(item) for item in value) + "}"
    return "{" + ", ".join(f"{lua_key(key)} = {lua(item)}" for key, item in value.items() if key not in ("about", "body", "from", "between", "swift")) + "}"


def lua_table():
    def named(name, values):
        return [f"local {name} = {{"] + [f"    {lua_key(key)} = {lua(value)}," for key, value in values.items()] + ["}"]

    enums = {
        name: {"type": given["type"], "values": {error["name"]: error["code"] for error in TABLE["errors"]} if "from" in given else given["values"]}
        for name, given in TABLE["enums"].items()}
    lines = named("scalars", TABLE["scalars"]) + named("enums", enums)
    lines += named("structs", TABLE["structs"]) + named("unions", TABLE["unions"])
    lines += ["local messages = {"] + [f"    [{m['number']}] = {lua(m)}," for m in MESSAGES] + ["}"]
    return lines


# Files ----------------------------------------------------------------------------------------------------------------

# File, comment signs, and the regions in it.
FILES = [
    (HERE / "messages.md", "<!--", "-->", {"numbers": numbers, "types": types, "messages": messages, "between nodes": between_nodes}),
    (HERE / "errors.md", "<!--", "-->", {"errors": errors}),
    (HERE / "limits.md", "<!--", "-->", {"limits": limits, "bodies": bodies}),
    (HERE / "stormo.lua", "--", "", {"table": lua_table}),
    (SOURCES / "Wire/Messages/MessageType.swift", "//", "", {
        "types": message_types, "bodies": message_bodies, "partners": message_partners}),
    (SOURCES / "Wire/Messages/ErrorCode.swift", "//", "", {"errors": error_codes}),
    (SOURCES / "WireProbe/Fields/ProtocolTable+Text.swift", "//", "", {"table": swift_table}),
]


def renewed(text, opening, closing, regions, path):
    for name, make in regions.items():
        pattern = re.compile(
            rf"(^ *{re.escape(opening)} generated: {re.escape(name)}[^\n]*\n)(.*?)(^ *{re.escape(opening)} end of generated[^\n]*$)",
            re.MULTILINE | re.DOTALL)
        if not pattern.search(text):
            raise SystemExit(f"{path} has no region '{name}'")
        text = pattern.sub(lambda found: found[1] + "\n".join(make()) + "\n" + found[3], text, count=1)
    return text


def main(arguments):
    missing = [str(path) for path, *_ in FILES if not path.exists()]
    if missing:
        raise SystemExit("this renews the sources beside it, and they are not here: " + ", ".join(missing))
    # None stands for a generated file that the table no longer has.
    texts = dict.fromkeys(GENERATED.glob("*.generated.swift"))
    texts |= {GENERATED / name: text for name, text in swift_codecs.files(TABLE).items()}
    texts |= {path: renewed(path.read_text(), *rest, path) for path, *rest in FILES}
    stale = []
    for path, text in texts.items():
        if path.exists() and path.read_text() == text:
            continue
        stale.append(str(path.relative_to(HERE.parent)))
        if arguments == ["--check"]:
            continue
        if text is None:
            path.unlink()
        else:
            path.write_text(text)
    if arguments == ["--check"] and stale:
        raise SystemExit("not up to date with messages.json: " + ", ".join(stale) + "; run python3 proto-spec/generate.py")
    print("up to date" if not stale else "renewed: " + ", ".join(stale))


if __name__ == "__main__":
    main(sys.argv[1:])
