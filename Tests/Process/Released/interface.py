"""Compares a build's interface with that of a release.

    interface.py check PROGRAM SOURCE_TREE LIST    fails if an entry of LIST has disappeared
    interface.py list PROGRAM SOURCE_TREE          prints the list of a new release

Each line of a list is a subject (a route, command, setting or type) and its entries, separated by tabs. A file
`withdrawn.tsv` beside it has the beginnings of the entries that the changelog removes, one in each line.
"""

import json
import re
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

import python_api
import typescript_api
from programs import Programs, reserved_port


def schema_entries(schema, document, is_request, path="", visited=()):
    """Yields each field's types and values, and the guarantees that clients rely on.

    A request field that was optional must stay so, and a response field that was always present must stay so.
    """
    if not isinstance(schema, dict):
        return
    if "$ref" in schema:
        if schema["$ref"] not in visited:
            yield from schema_entries(resolve(schema, document), document, is_request, path, (*visited, schema["$ref"]))
        return
    types = schema.get("type", [])
    for name in [types] if isinstance(types, str) else types:
        # A response that stops being null breaks no client.
        if is_request or name != "null":
            yield f"{path}:{name}"
    for value in schema.get("enum", []):
        yield f"{path}={value}"
    children = [(path, part) for word in ("oneOf", "anyOf", "allOf") for part in schema.get(word, [])]
    children += [(f"{path}[]", schema.get("items")), (f"{path}.*", schema.get("additionalProperties"))]
    for name, field in schema.get("properties", {}).items():
        yield f"{path}.{name}"
        if (name in schema.get("required", [])) != is_request:
            yield f"{path}.{name} {'optional' if is_request else 'always'}"
        children.append((f"{path}.{name}", field))
    for child_path, child in children:
        yield from schema_entries(child, document, is_request, child_path, visited)


def resolve(item, document):
    if "$ref" not in item:
        return item
    for name in item["$ref"].split("/")[1:]:
        document = document[name]
    return document


def routes(document):
    found = defaultdict(set)
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            route = f"{method.upper()} {path}"
            found[route].add(f"operation {operation['operationId']}")
            for reference in operation.get("parameters", []):
                parameter = resolve(reference, document)
                name = f"{parameter['in']} {parameter['name']}"
                found[route].update([name] if parameter.get("required") else [name, f"{name} optional"])
                found[route].update(schema_entries(parameter.get("schema"), document, True, name))
            for media, content in operation.get("requestBody", {}).get("content", {}).items():
                found[f"{route} request"].update([media], schema_entries(content.get("schema"), document, True))
            for status, reference in operation["responses"].items():
                response = resolve(reference, document)
                found[route].add(f"status {status}")
                subject = f"{route} response {status}" if status < "400" else "error response"
                found[subject].update(f"header {name}" for name in response.get("headers", {}))
                # OpenAPI expresses the `Accept` header as a choice between media types, not as a parameter.
                if len(choices := response.get("content", {})) > 1:
                    found[route].update(["header Accept", "header Accept optional", "header Accept:string"])
                    found[route].update(f"header Accept={media.split(';')[0]}" for media in choices)
                for media, content in response.get("content", {}).items():
                    found[subject].add(media.split(";")[0])
                    found[subject].update(schema_entries(content.get("schema"), document, False))
    # The documents of event streams belong to no response.
    used = json.dumps([document["paths"], document["components"]])
    for name, schema in document["components"]["schemas"].items():
        if f'/schemas/{name}"' not in used:
            found[f"document {name}"].update(schema_entries(schema, document, False))
    return found


def commands(command, parents=()):
    names = (*parents, command["commandName"])
    entries = {"exists"}
    position = 0
    for argument in command.get("arguments", []):
        spellings = [("-" if name["kind"] != "long" else "--") + name["name"] for name in argument.get("names", [])]
        if argument["kind"] == "positional":
            position += 1
            spellings = [f"argument {position}"]
        for spelling in spellings:
            entries.add(spelling + (" VALUE" if argument["kind"] == "option" else ""))
            entries.update(f"{spelling}={value}" for value in argument.get("allValues") or [])
    found = {" ".join(names): entries}
    for subcommand in command.get("subcommands", []):
        found.update(commands(subcommand, names))
    return found


def settings(reference):
    """Reads each setting's flag, variables and file key from the last line of its section."""
    found = {}
    for name, section in re.findall(r"^### (\S+)\n(.*?)(?=^##|\Z)", reference, re.DOTALL | re.MULTILINE):
        ways = re.split(r"; (?:no default|default `.*?`)\. ", section.strip().splitlines()[-1])[1]
        found[f"setting {name}"] = set(re.findall(r"`(.+?)`", ways))
    # The table of the settings for tests gives only each key, from which the flag and the variable follow.
    for name in re.findall(r"^\| `(\S+)` \|", reference.partition("## Settings for tests")[2], re.MULTILINE):
        found[f"setting {name}"] = {name, "--" + name.partition(".")[2], "STORMO_" + re.sub("[.-]", "_", name).upper()}
    return found


def exit_codes(programs, unreachable):
    seeds = ["--seeds", unreachable, "--timeout", "100ms"]
    results = {
        "success": programs.attempt("--version"),
        "unknown flag": programs.attempt("kv", "get", "k", "--no-such-flag"),
        "unknown variable": programs.attempt("kv", "get", "k", *seeds, STORMO_NO_SUCH_SETTING="1"),
        "missing backup": programs.attempt("backup", "verify", "none"),
        "kv get without a cluster": programs.attempt("kv", "get", "k", *seeds),
        "status without a cluster": programs.attempt("status", *seeds),
        "doctor without a cluster": programs.attempt("doctor", *seeds),
    }
    documented = programs.output("--help").split("Exit codes:")[1].split("\n\n")[0]
    return {
        "exit codes": {f"{situation}: {result.returncode}" for situation, result in results.items()},
        "documented exit codes": set(re.findall(r"\d+", documented)),
    }


def interface(binary, source_tree):
    with tempfile.TemporaryDirectory() as folder, Programs(binary, Path(folder)) as programs, reserved_port() as port:
        gateway = programs.start_gateway(f"127.0.0.1:{port}", "the-token-of-this-script")
        return {
            **routes(gateway.get("/openapi.json")),
            **commands(json.loads(programs.output("--experimental-dump-help"))["command"]),
            **settings(programs.output("reference")),
            **exit_codes(programs, f"127.0.0.1:{port}"),
            **{f"python {name}": members for name, members in python_api.declarations(Path(source_tree)).items()},
            **{f"typescript {name}": members for name, members in typescript_api.declarations(Path(source_tree)).items()},
        }


def missing_entries(released_lines, present):
    for line in released_lines:
        subject, *entries = line.split("\t")
        offered = present.get(subject, set())
        for entry in entries:
            if entry not in offered and not any(
                subject.startswith(("python ", "typescript ")) and python_api.accepts_calls_of(other, entry) for other in offered
            ):
                yield f"{subject}: {entry}"


def main(arguments):
    match arguments:
        case ["list", binary, source_tree]:
            for subject, entries in sorted(interface(binary, source_tree).items()):
                if entries:
                    print(subject, *sorted(entries), sep="\t")
        case ["check", binary, source_tree, released]:
            lines = Path(released).read_text().splitlines()
            withdrawn = tuple(line.replace("\t", ": ") for path in Path(released).parent.glob("withdrawn.tsv") for line in path.read_text().splitlines())
            missing = [entry for entry in missing_entries(lines, interface(binary, source_tree)) if not entry.startswith(withdrawn)]
            if missing:
                sys.exit("\n".join(["These parts of the released interface have disappeared:", *missing]))
            print(sum(line.count("\t") for line in lines), "released entries are present")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
