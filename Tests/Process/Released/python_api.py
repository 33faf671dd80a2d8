"""Lists the public names of the Python package in a source tree, without importing it or its dependencies.

Subjects and entries name no private module, so a definition may move within the package.
"""

import ast
import re
from collections import defaultdict

# A callable's entry of this form lists the arguments that every call must pass.
REQUIRES = "requires:"


def parameter_entries(positional, keywords):
    """Both arguments are lists of a name and its default, which is None for a required parameter."""
    for position, (name, _) in enumerate(positional, 1):
        yield f"argument {position}: {name}"
    for name, default in positional + keywords:
        yield f"keyword {name}"
        if default is not None:
            yield f"default {name}={ast.unparse(default)}"
    yield " ".join([REQUIRES, *(name for name, default in positional + keywords if default is None)])


def function_entries(function):
    """The first parameter, which is `self` or the session, is not the caller's."""
    arguments = function.args
    names = [argument.arg for argument in arguments.posonlyargs + arguments.args]
    defaults = [None] * (len(names) - len(arguments.defaults)) + arguments.defaults
    keywords = [(argument.arg, default) for argument, default in zip(arguments.kwonlyargs, arguments.kw_defaults)]
    yield "coroutine" if isinstance(function, ast.AsyncFunctionDef) else "function"
    yield from parameter_entries(list(zip(names, defaults))[1:], keywords)


def is_public(name):
    return not name.startswith("_") or name.endswith("__")


class Package:
    def __init__(self, folder):
        self.modules = {file.stem: ast.parse(file.read_text()).body for file in folder.glob("*.py")}
        self.classes = {node.name: node for body in self.modules.values() for node in body if isinstance(node, ast.ClassDef)}

    def exported_names(self):
        assignments = (node for node in self.modules["__init__"] if isinstance(node, ast.Assign))
        return next(ast.literal_eval(node.value) for node in assignments if ast.unparse(node.targets[0]) == "__all__")

    def lineage(self, name):
        """Returns the names of a class's ancestors, the most distant first, and then its own."""
        bases = [base.id for base in self.classes[name].bases if isinstance(base, ast.Name)] if name in self.classes else []
        return [ancestor for base in bases for ancestor in self.lineage(base)] + [name]

    def operation(self, reference):
        """Returns the function that `_keys.get` names."""
        return next(node for node in self.modules[reference.value.id] if getattr(node, "name", None) == reference.attr)

    def read_class(self, name, found):
        lineage, fields = self.lineage(name), []
        found[name].update(["class"], (f"derives from {ancestor}" for ancestor in lineage[:-1]))
        for node in (node for ancestor in lineage if ancestor in self.classes for node in self.classes[ancestor].body):
            match node:
                case ast.FunctionDef() if "property" in map(ast.unparse, node.decorator_list):
                    found[name].update([f"attribute {node.name}"] if is_public(node.name) else [])
                case ast.FunctionDef() | ast.AsyncFunctionDef() if is_public(node.name):
                    found[f"{name}.{node.name}"] = set(function_entries(node))
                    stored = re.findall(r"\bself\.([a-z]\w*)(?:: [^=\n]+)? = ", ast.unparse(node))
                    found[name].update(f"attribute {attribute}" for attribute in stored)
                # A client's method is an operation in a wrapper, as in `get = _call(_keys.get)`.
                case ast.Assign([ast.Name(member)], ast.Call(ast.Name(wrapper), [ast.Attribute() as reference])):
                    found[f"{name}.{member}"] = {f"form {wrapper.strip('_')}", *function_entries(self.operation(reference))}
                case ast.Assign([ast.Name(member)]) | ast.AnnAssign(ast.Name(member)) if is_public(member):
                    found[name].add(f"attribute {member}")
                    fields.append((member, node.value))
        if any(ast.unparse(decorator).startswith("dataclass") for decorator in self.classes[name].decorator_list):
            found[f"{name}.__init__"] = set(parameter_entries(fields, []))


def declarations(root):
    """Returns the entries of each exported class and of its methods, and the package's commands, extras and flags."""
    project = root / "clients/python"
    package, found = Package(project / "src/stormo"), defaultdict(set)
    for name in package.exported_names():
        package.read_class(name, found)
    metadata = (project / "pyproject.toml").read_text()
    for table, kind in (("scripts", "command"), ("optional-dependencies", "extra")):
        lines = metadata.split(f"[project.{table}]")[1].split("\n[")[0]
        found["package"].update(f"{kind} {name}" for name in re.findall(r"^([\w-]+) =", lines, re.MULTILINE))
    for file in (project / "src/stormo/mavlink").glob("*.py"):
        found["stormo-mavlink"].update(re.findall(r'\badd\w*\(\s*"(--[\w-]+)"', file.read_text()))
    return found


def accepts_calls_of(present, released):
    """Whether `present` requires no argument that `released` did not require."""
    return present.startswith(REQUIRES) and released.startswith(REQUIRES) and set(present.split()) <= set(released.split())
