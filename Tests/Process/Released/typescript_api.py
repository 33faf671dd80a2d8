"""Lists the public declarations of the TypeScript package in a source tree, as `deno doc` parses them.

A type that the package does not export is listed by its members, so it may be renamed, split or moved.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

from python_api import REQUIRES

TOOLS = Path(__file__).resolve().parents[3] / ".build/python/bin"
# A client's method has the signature of another module's function: `get = keys.get`, or `get(...args: Parameters<typeof keys.get>)`.
DELEGATION = re.compile(r"(\w+)(?: = |(?:<[^(\n]*>)?\(\s*\.\.\.args: Parameters<typeof )(?!this\b)(\w+)\.(\w+)[;<>]")


def parse_modules(folder):
    """Returns the declarations by file name and by name."""
    deno = shutil.which("deno", path=TOOLS) or shutil.which("deno") or sys.exit("Deno is missing: run `make http-clients`")
    command = [deno, "doc", "--json", "--private", *folder.glob("*.ts")]
    output = subprocess.check_output(command, env={**os.environ, "DENO_NO_UPDATE_CHECK": "1"})
    return {
        Path(url).name: {symbol["name"]: symbol["declarations"][0] for symbol in module["symbols"]}
        for url, module in json.loads(output)["nodes"].items()
    }


def is_public(member):
    tags = [tag["kind"] for tag in member.get("jsDoc", {}).get("tags", [])]
    return "internal" not in tags and member.get("accessibility", "public") == "public"


class Package:
    def __init__(self, folder):
        self.folder, self.modules = folder, parse_modules(folder)
        self.exports = {name: Path(item["def"]["target"]["filename"]).name for name, item in self.modules["index.ts"].items()}

    def type_entries(self, node, module, path):
        """Yields each alternative of a type and of its members."""
        value = node.get("value")
        match node.get("kind"):
            case "union" | "intersection":
                for part in value:
                    yield from self.type_entries(part, module, path)
            case "parenthesized":
                yield from self.type_entries(value, module, path)
            case "typeOperator":
                yield from self.type_entries(value["tsType"], module, path)
            case "array":
                yield from self.type_entries(value, module, f"{path}[]")
            case "typeLiteral":
                yield from self.member_entries(value, module, path)
            case "fnOrConstructor":
                yield from self.signature_entries(value, module, path)
            case "typeRef":
                yield from self.reference_entries(value, module, path)
            case "literal":
                yield f"{path}={json.dumps(value[value['kind']])}"
            case "keyword":
                yield f"{path}:{value}"

    def reference_entries(self, reference, module, path):
        origin = reference.get("resolution", {})
        name, home = origin.get("name", reference["typeName"]), Path(origin.get("specifier", module)).name
        if origin.get("kind") in ("local", "import") and self.exports.get(name) != home:
            yield from self.declaration_entries(name, home, path)
        elif origin.get("kind") != "typeParam":
            yield f"{path}:{name}"
            for position, argument in enumerate(reference.get("typeParams", []), 1):
                yield from self.type_entries(argument, module, f"{path}<{position}>")

    def declaration_entries(self, name, module, path=""):
        definition = self.modules[module][name]["def"]
        bases = definition.get("extends", [])
        if isinstance(bases, str):
            yield f"{path}:{bases}"
            bases = []
        for part in (*bases, definition.get("tsType", {})):
            yield from self.type_entries(part, module, path)
        yield from self.member_entries(definition, module, path)

    def member_entries(self, definition, module, path):
        for member in filter(is_public, definition.get("properties", [])):
            yield f"{path}.{member['name']} {'optional' if member.get('optional') else 'always'}"
            yield from self.type_entries(member.get("tsType", {}), module, f"{path}.{member['name']}")
        for member in filter(is_public, definition.get("methods", [])):
            yield f"{path}.{member['name']} always"
            yield from self.signature_entries(member.get("functionDef", member), module, f"{path}.{member['name']}")
        for member in definition.get("indexSignatures", []):
            yield from self.type_entries(member["tsType"], module, f"{path}.*")

    def signature_entries(self, function, module, path):
        """`(2)` stands for the second argument, and `()` for the result."""
        for position, parameter, is_optional in parameters(function):
            yield f"{path}({position})"
            if is_optional:
                yield f"{path}({position}) optional"
            yield from self.type_entries(parameter.get("tsType", {}), module, f"{path}({position})")
        yield from self.type_entries(function.get("returnType") or function.get("tsType", {}), module, f"{path}()")

    def callables(self, name):
        """Yields the name, the definition and the module of an exported type's constructor and methods."""
        module = self.exports[name]
        definition = self.modules[module][name]["def"]
        for member in filter(is_public, definition.get("constructors", []) + definition.get("methods", [])):
            yield member["name"], member.get("functionDef", member), module
        if name == "Client":
            for member, home, function in DELEGATION.findall((self.folder / module).read_text()):
                yield member, self.modules[f"{home}.ts"][function]["def"], f"{home}.ts"


def parameters(function):
    passed = [parameter for parameter in function.get("params", []) if parameter.get("name") != "this"]
    for position, parameter in enumerate(passed, 1):
        yield position, parameter.get("left", parameter), parameter["kind"] in ("assign", "rest") or parameter.get("optional")


def declarations(root):
    """Returns the entries of each exported class or type and of its methods, and the package's entry points."""
    project = root / "clients/typescript"
    package, found = Package(project / "src"), defaultdict(set)
    for name, module in package.exports.items():
        found[name].add("class" if package.modules[module][name]["kind"] == "class" else "type")
        found[name].update(package.declaration_entries(name, module))
        for member, function, home in package.callables(name):
            required = [str(position) for position, _, is_optional in parameters(function) if not is_optional]
            found[f"{name}.{member}"] = {" ".join([REQUIRES, *required]), *package.signature_entries(function, home, "")}
    metadata = json.loads((project / "package.json").read_text())
    found["package"] = {f"name {metadata['name']}", *(f"export {path}" for path in metadata["exports"])}
    return found
