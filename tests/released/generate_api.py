"""generate_api.py RUSTDOC_JSON...: prints Rust that compiles only while the library stays compatible with that release.

The first file is that of the library, and the others are those of its internal crates.

It writes out each struct, matches each enum, calls each function and implements each trait, with all types spelled
out. It also requires the traits that each type implements. README.md has the commands.
"""

import json
import sys
from collections import deque
from pathlib import Path

from rust_syntax import RustSyntax, UnnameableError, kind_of
from workspace import join_crates

# Callers can't name the first two. The others follow from private fields, and are not promised.
IGNORED_TRAITS = {
    "StructuralPartialEq",
    "TrivialClone",
    "Freeze",
    "UnsafeUnpin",
    "UnwindSafe",
    "RefUnwindSafe",
    "Unpin",
}


def find_public_paths(crate):
    """All paths of each item by its id, the shortest first."""
    paths = {}
    modules = deque([("redrive", crate["root"])])
    while modules:
        prefix, module = modules.popleft()
        for member in crate["index"][str(module)]["inner"]["module"]["items"]:
            item = crate["index"][str(member)]
            export = item["inner"].get("use", {"id": member, "name": item["name"], "is_glob": False})
            target = crate["index"].get(str(export["id"]))
            if item["visibility"] != "public":
                continue
            path = prefix if export["is_glob"] else f"{prefix}::{export['name']}"
            if target and "module" in target["inner"]:
                modules.append((path, target["id"]))
            if not export["is_glob"]:
                paths.setdefault(export["id"], []).append(path)
    return paths


def is_exhaustive(item):
    return "non_exhaustive" not in item["attrs"]


class Fixture:
    def __init__(self, crate):
        self.items = {item["id"]: item for item in crate["index"].values()}
        self.paths = find_public_paths(crate)
        self.syntax = RustSyntax(crate, {number: self.paths[number] for number in self.paths.keys() & self.items})

    def print_all(self):
        print("// Written by generate_api.py. Don't edit it: if a line fails to compile, restore what it uses.")
        for number, paths in sorted(self.paths.items(), key=lambda pair: pair[1]):
            print()
            for path in paths:
                print(f"use {path} as _;")
            if number in self.items:
                self.print_item(self.items[number], paths[0])

    def print_item(self, item, path):
        kind, inner = kind_of(item["inner"])
        match kind:
            case "struct":
                self.print_check(path, self.check_struct, item)
            case "enum":
                self.print_check(path, self.check_enum, item)
            case "trait":
                self.print_check(path, self.check_trait, inner)
            case "function":
                self.print_check(path, self.check_function, inner)
            case "constant" | "static":
                self.print_check(path, self.check_constant, inner)
            case "type_alias":
                self.print_check(path, self.check_alias, inner)
            case "module":
                pass
            case _:
                raise NotImplementedError(f"{path} is a {kind}")
        if kind in ("struct", "enum"):
            self.print_impls(path, [self.items[number]["inner"]["impl"] for number in inner["impls"]])

    def print_check(self, path, check, *arguments):
        try:
            print(f"const _: () = {{ {check(path, *arguments)} }};")
        except UnnameableError as error:
            print(f"// {path} uses {error}, which callers can't name.")

    def print_impls(self, path, impls):
        traits = {}
        for impl in impls:
            if impl["blanket_impl"] or impl["is_negative"]:
                continue
            if impl["trait"] is None:
                self.print_members(path, impl)
            elif impl["trait"]["path"].split("::")[-1] not in IGNORED_TRAITS:
                try:
                    subject = self.syntax.type(impl["for"])
                    syntax = self.syntax.with_self(subject)
                    bound = syntax.with_lifetime("'static").path(impl["trait"])
                    traits.setdefault((subject, *syntax.generics(impl["generics"])), []).append(bound)
                except UnnameableError:
                    continue
        for (subject, parameters, conditions), bounds in traits.items():
            returned = " + ".join(sorted(bounds))
            print(f"const _: () = {{ fn has{parameters}(it: {subject}) -> impl {returned}{conditions} {{ it }} }};")

    def print_members(self, path, impl):
        for member in (self.items[number] for number in impl["items"]):
            kind, inner = kind_of(member["inner"])
            if member["visibility"] == "public" and kind == "function":
                self.print_check(f"{path}::{member['name']}", self.check_function, inner, impl)
            elif member["visibility"] == "public":
                self.print_check(f"{path}::{member['name']}", self.check_constant, inner, impl)

    def read_fields(self, shape):
        """The visible fields of a struct or variant with their types, and whether it has no others."""
        kind, inner = kind_of(shape)
        if inner is None:
            return {}, True
        numbers = inner if kind == "tuple" else inner["fields"]
        is_complete = None not in inner if kind == "tuple" else not inner["has_stripped_fields"]
        fields = [self.items[number] for number in numbers if number is not None]
        visible = {field["name"]: field["inner"]["struct_field"] for field in fields if field["visibility"] != "crate"}
        return visible, is_complete and len(visible) == len(fields)

    def write_literal(self, path, fields, subject):
        syntax = self.syntax.with_self(subject)
        values = (f"{name}: any::<{syntax.type_or_inferred(type_)}>()" for name, type_ in fields.items())
        return f"let _: {subject} = {path} {{ {', '.join(values)} }};"

    def write_function(self, generics, subject, statements):
        parameters, conditions = self.syntax.generics(generics)
        return f"fn check{parameters}(it: &{subject}){conditions} {{ {' '.join(statements)} }}"

    def check_struct(self, path, item):
        struct = item["inner"]["struct"]
        subject = path + self.syntax.parameter_names(struct["generics"])
        fields, is_complete = self.read_fields(struct["kind"])
        if is_complete and is_exhaustive(item):
            statements = [self.write_literal(path, fields, subject)]
        else:
            types = {name: self.syntax.type_or_inferred(type_) for name, type_ in fields.items()}
            statements = [f"let _: &{type_} = &it.{name};" for name, type_ in types.items()]
        return self.write_function(struct["generics"], subject, statements)

    def check_enum(self, path, item):
        enum = item["inner"]["enum"]
        subject = path + self.syntax.parameter_names(enum["generics"])
        statements = [f"use {path} as It;"]
        patterns = []
        for variant in (self.items[number] for number in enum["variants"]):
            name = f"It::{variant['name']}"
            shape = variant["inner"]["variant"]["kind"]
            patterns.append(name if shape == "plain" and is_exhaustive(variant) else f"{name} {{ .. }}")
            if shape != "plain" and is_exhaustive(variant):
                statements.append(self.write_literal(name, self.read_fields(shape)[0], subject))
        if not is_exhaustive(item):
            patterns.append("_")
        statements.append(f"match it {{ {' | '.join(patterns)} => {{}} }}")
        return self.write_function(enum["generics"], subject, statements)

    def check_function(self, path, function, impl=None):
        syntax = self.syntax
        if impl:
            syntax = syntax.with_self(syntax.type(impl["for"]))
            path = f"<{syntax.self_type}>::{path.split('::')[-1]}"
        arguments = ", ".join(f"a{index}" for index in range(len(function["sig"]["inputs"])))
        call = f"{path}({arguments})" + (".await" if function["header"]["is_async"] else "")
        return f"{syntax.free_signature('call', function, impl)} {{ {call} }}"

    def check_constant(self, path, constant, impl=None):
        syntax = self.syntax.with_self(self.syntax.type(impl["for"])) if impl else self.syntax
        return f"fn check() {{ let _: &{syntax.type(constant['type'])} = &{path}; }}"

    def check_alias(self, path, alias):
        subject = path + self.syntax.parameter_names(alias["generics"])
        return self.write_function(alias["generics"], subject, [f"let _: &{self.syntax.type(alias['type'])} = it;"])

    def check_trait(self, path, trait):
        methods = []
        for member in (self.items[number] for number in trait["items"]):
            signature = self.syntax.signature(member["name"], member["inner"]["function"])
            body = "async { any() }" if "-> impl std::future::Future" in signature else "any()"
            methods.append(f"{signature} {{ {body} }}")
        return f"struct It; impl {path} for It {{ {' '.join(methods)} }}"


if __name__ == "__main__":
    Fixture(join_crates([json.loads(Path(file).read_text()) for file in sys.argv[1:]])).print_all()
