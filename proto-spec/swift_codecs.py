"""Makes the Swift types of the messages, and their codecs, from messages.json. generate.py writes the files."""

import re
import textwrap
from collections.abc import Iterator
from typing import Any

Entry = dict[str, Any]

HEADER = "// Generated from proto-spec/messages.json by proto-spec/generate.py. Do not edit."
COLUMNS = 120
INTEGER_BYTES = {"u8": 1, "u16": 2, "u32": 4, "u64": 8}
TEXT_BYTES_MAX = 255

# The encodings that ByteWriter and ByteReader know: the Swift type, the writer's method and the reader's call.
BUILT_IN = {
    "bool": ("Bool", "bool", "bool({label})"),
    "text": ("String", "text", "text({label}, max: {max:_})"),
    "bytes": ("[UInt8]", "raw", "raw({label}, count: {count:_})"),
    "bytes32": ("[UInt8]", "blob", "blob({label}, max: {max:_})"),
    "key": ("Key", "key", "key({label})"),
    "prefix": ("[UInt8]", "keyPrefix", "keyPrefix({label})"),
    "ballot": ("Ballot", "ballot", "ballot({label})"),
    "cell": ("Cell", "cell", "cell()"),
    "acceptedCell": ("AcceptedCell", "accepted", "accepted()"),
}
LEAST_BYTES = {**INTEGER_BYTES, "bool": 1, "text": 2, "bytes32": 4, "key": 3, "prefix": 2}


def hint(entry: Entry, name: str, default: Any = None) -> Any:
    return entry.get("swift", {}).get(name, default)


def capitalised(name: str) -> str:
    return name[0].upper() + name[1:]


def type_name(name: str, entry: Entry) -> str:
    return str(hint(entry, "name", capitalised(name)))


def property_name(field: Entry) -> str:
    first, *others = field["name"].split("_")
    return str(hint(field, "name", first + "".join("ID" if word == "id" else capitalised(word) for word in others)))


def indented(lines: list[str]) -> list[str]:
    return [f"    {line}" if line else "" for line in lines]


def block(head: str, lines: list[str]) -> list[str]:
    return [f"{head} {{", *indented(lines), "}"]


def paragraphs(*parts: list[str]) -> list[str]:
    return [line for part in parts if part for line in [*part, ""]][:-1]


def comment(about: str) -> list[str]:
    """The text without its links, as a documentation comment that fits at the deepest indentation."""
    text = capitalised(re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", about)).removesuffix(".") + "."
    return [f"/// {line}" for line in textwrap.wrap(text, COLUMNS - 12, break_on_hyphens=False)]


def initialiser_head(access: str, parameters: list[str]) -> list[str]:
    line = f"{access} init({', '.join(parameters)}) {{"
    if len(line) <= COLUMNS - 8:
        return [line]
    lines = [parameters[0]]
    for parameter in parameters[1:]:
        if len(f"{lines[-1]}, {parameter},") <= COLUMNS - 12:
            lines[-1] += f", {parameter}"
        else:
            lines[-1] += ","
            lines.append(parameter)
    return [f"{access} init(", *indented(lines), ") {"]


class Codecs:
    def __init__(self, table: Entry) -> None:
        self.table = table
        self.named: dict[str, Entry] = {**table["scalars"], **table["enums"], **table["structs"], **table["unions"]}
        self.messages: list[Entry] = [message for group in table["groups"] for message in group["messages"]]

    def least_bytes(self, field: Entry) -> int:
        """The shortest encoding of a field, by which a list refuses a false count before it allocates."""
        kind = field["type"]
        if field.get("optional") or "list" in field:
            return 4 if "list" in field else 1
        if kind == "bytes" or kind in LEAST_BYTES:
            return int(field["count"]) if kind == "bytes" else LEAST_BYTES[kind]
        entry = self.named[kind]
        if "cases" in entry:
            return 1 + min(sum(map(self.least_bytes, case.get("fields", []))) for case in entry["cases"])
        return sum(map(self.least_bytes, entry["fields"])) if "fields" in entry else INTEGER_BYTES[entry["type"]]

    def element(self, field: Entry) -> tuple[str, str, str]:
        """The Swift type of one value of a field, the template that writes it, and the expression that reads it."""
        kind, label = field["type"], '"' + field["name"].replace("_", " ") + '"'
        if kind in BUILT_IN:
            name, write, read = BUILT_IN[kind]
            read = read.format(label=label, max=field.get("max", TEXT_BYTES_MAX), count=field.get("count", 0))
            return name, f"{{writer}}.{write}({{value}})", f"try reader.{read}"
        if kind in self.table["structs"] or kind in self.table["unions"]:
            name = type_name(kind, self.named[kind])
            return name, "{value}.encode(into: &{writer})", f"try {name}(from: &reader)"
        if kind in self.table["enums"]:
            name = type_name(kind, self.named[kind])
            return name, "{writer}.integer({value}.rawValue)", f"try reader.raw({label}, {name}.self)"
        if kind not in INTEGER_BYTES and kind not in self.table["scalars"]:
            raise SystemExit(f"messages.json: the field {field['name']} has the type {kind}, which has no Swift codec")
        scalar = self.named.get(kind, field)
        bounds = "".join(f", {bound}: {field[bound]:_}" for bound in ("min", "max") if bound in field)
        read = f"try reader.integer({label}{bounds})"
        if wrapper := hint(scalar, "wrapper"):
            return wrapper, "{writer}.integer({value}.rawValue)", f"{wrapper}({read})"
        return hint(scalar, "alias", "UInt" + scalar["type"][1:]), "{writer}.integer({value})", read

    def property_type(self, field: Entry, owner: str) -> str:
        name = self.element(field)[0].removeprefix(owner.split(".")[0] + ".")
        if "list" in field:
            return f"[{name}]"
        return f"{name}?" if field.get("optional") or hint(field, "zero_is_nil") else name

    def write(self, field: Entry) -> str:
        name, template = property_name(field), self.element(field)[1]
        if "list" in field or field.get("optional"):
            method = "list" if "list" in field else "optional"
            return f"writer.{method}({name}) {{ {template.format(writer='$0', value='$1')} }}"
        return template.format(writer="writer", value=f"{name} ?? 0" if hint(field, "zero_is_nil") else name)

    def read(self, field: Entry) -> list[str]:
        name, label, read = property_name(field), field["name"].replace("_", " "), self.element(field)[2]
        if unchecked := sorted({"ascending", "zero", "by"} & field.keys()):
            raise SystemExit(f"messages.json: '{unchecked[0]}' of the field {field['name']} needs a handwritten codec")
        if "list" in field:
            least = self.least_bytes({key: value for key, value in field.items() if key != "list"})
            call = f'list("{label}", max: {field["list"]:_}, minBytes: {least})'
        elif field.get("optional"):
            call = f'optional("{label}")'
        elif hint(field, "zero_is_nil"):
            return [f'{name} = try reader.nonzeroInteger("{label}")']
        else:
            return [f"{name} = {read}"]
        return [f"{name} = try reader.{call} {{ reader throws(WireError) in", f"    {read}", "}"]

    def codec(self, entry: Entry) -> list[str]:
        """The encoder and the decoder. They are internal unless another module stores or sends the type itself."""
        access, fields = hint(entry, "codec"), entry["fields"]
        encoder = block("func encode(into writer: inout ByteWriter)", [self.write(field) for field in fields])
        reads = [line for field in fields for line in self.read(field)]
        decoder = block("init(from reader: inout ByteReader) throws(WireError)", reads)
        if access:
            encoder[:1] = ["/// Appends the fields in the protocol's encoding.", f"{access} {encoder[0]}"]
            decoder[:1] = ["/// Reads the fields, and throws for one that is out of bounds.", f"{access} {decoder[0]}"]
        return paragraphs(encoder, decoder)

    def access(self, name: str) -> str:
        """Only the types that the client returns are public, with those nested in them."""
        return "public" if name.partition(".")[0] in self.table["swift"]["public"] else "package"

    def initialiser(self, name: str, fields: list[Entry]) -> list[str]:
        parameters, assignments = [], []
        for field in fields:
            value = member = property_name(field)
            default = hint(field, "default")
            parameters.append(f"{member}: {self.property_type(field, name)}" + (f" = {default}" if default else ""))
            if hint(field, "cut"):
                cut = f"String({{}}.cut(toBytes: {field.get('max', TEXT_BYTES_MAX):_}))"
                value = f"{member}.map {{ {cut.format('$0')} }}" if field.get("optional") else cut.format(member)
            assignments.append(f"self.{member} = {value}")
        about = comment("cuts texts to the length that a peer accepts") if any(hint(f, "cut") for f in fields) else []
        return [*about, *initialiser_head(self.access(name), parameters), *indented(assignments), "}"]

    def declaration(self, name: str, entry: Entry) -> list[str]:
        if hint(entry, "handwritten") == "type":
            return block(f"extension {name}", self.codec(entry))
        properties = []
        for field in entry["fields"]:
            properties += comment(field["about"]) if "about" in field else []
            properties.append(f"{self.access(name)} var {property_name(field)}: {self.property_type(field, name)}")
        members = paragraphs(properties, self.initialiser(name, entry["fields"]), self.codec(entry))
        owner, _, own = name.rpartition(".")
        lines = comment(entry["about"]) + block(f"{self.access(name)} struct {own}: Hashable, Sendable", members)
        return block(f"extension {owner}", lines) if owner else lines

    def declarations(self, name: str, entry: Entry, declared: dict[str, list[Entry]]) -> Iterator[list[str]]:
        """A type and the structures that it uses, unless they are in `declared` already."""
        swift = type_name(name, entry)
        layout = [{key: field[key] for key in field.keys() - {"about", "swift"}} for field in entry["fields"]]
        if swift in declared:
            if declared[swift] != layout:
                raise SystemExit(f"messages.json: {name} shares the Swift type {swift}, but not its fields")
            return
        declared[swift] = layout
        if hint(entry, "handwritten") == "all":
            return
        yield self.declaration(swift, entry)
        for field in entry["fields"]:
            if field["type"] in self.table["structs"] and field["type"] not in BUILT_IN:
                yield from self.declarations(field["type"], self.named[field["type"]], declared)

    def message_enum(self) -> list[str]:
        cases, types, writes, reads = [], [], [], []
        for message in self.messages:
            name, body = message["name"], type_name(message["name"], message)
            payload, write, read = f"({body})", "(let body): body.encode(into: &writer)", f"(try {body}(from: &reader))"
            if "fields" not in message:
                payload, write, read = "", ": break", ""
            elif is_raw(message):
                payload, write, read = "([UInt8])", "(let bytes): writer.raw(bytes)", "(reader.rest())"
            # A boxed payload keeps the enum at one word. Flags alone fit beside the case, and save the allocation.
            is_boxed = any(field["type"] != "bool" or "list" in field for field in message.get("fields", []))
            cases += [*comment(message["about"].split(". ")[0]), f"{'indirect ' * is_boxed}case {name}{payload}"]
            types.append(f"case .{name}: .{name}")
            writes.append(f"case .{name}{write}")
            reads.append(f"case .{name}: self = .{name}{read}")
        members = paragraphs(
            cases,
            ["/// Its number on the wire.", *block("package var type: MessageType", ["switch self {", *types, "}"])],
            block("func encode(into writer: inout ByteWriter)", ["switch self {", *writes, "}"]),
            block(
                "init(_ type: MessageType, from reader: inout ByteReader) throws(WireError)",
                ["switch type {", *reads, "}"],
            ),
        )
        return ["/// The content of a frame.", *block("package enum Message: Hashable, Sendable", members)]


def is_raw(message: Entry) -> bool:
    """Whether the body is bytes that another module encodes."""
    return bool(message["fields"][0]["type"] == "rest")


def files(table: Entry) -> dict[str, str]:
    """The text of each file by its name: one for `Message`, and one for each group of messages."""
    codecs = Codecs(table)
    declared: dict[str, list[Entry]] = {}
    contents = {"Message": [codecs.message_enum()]}
    for group in table["groups"]:
        for message in group["messages"]:
            if "fields" in message and not is_raw(message):
                parts = contents.setdefault(hint(message, "file", group["swift"]["file"]), [])
                parts += codecs.declarations(message["name"], message, declared)
    return {
        f"{name}.generated.swift": "\n".join(paragraphs([HEADER], *parts)) + "\n" for name, parts in contents.items()
    }
