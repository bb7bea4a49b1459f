"""Writes the types and signatures of rustdoc's JSON as Rust, with paths that another crate can use."""

import copy
import re

# rustdoc names the module that defines a foreign item, which is often private.
PUBLIC_PATHS = [
    (r"^(core|alloc|std)::(\w+)::(\w+::)*", r"std::\2::"),
    (r"^std::(option|result|string|vec|boxed|clone|default|cmp)::(?!Ordering|Reverse|IntoIter|From)", ""),
    (r"^std::marker::(?!Phantom)", ""),
    (r"^serde_core::", "serde::"),
    (r"^serde_norway::\w+::", "serde_yaml::"),
    (r"^(jiff|opentelemetry_otlp)::\w+::", r"\1::"),
    (r"^amq_protocol(_types|::protocol)::", "lapin::"),
    (r"^kube_client::", "kube::"),
    (r"^kube_core::(resource::)?", "kube::core::"),
    (r"^tracing_core::\w+::", "tracing::"),
    (r"::(_byte_string|connection|error|resolve|cancellation_token|map)::(?<!std::error::)", "::"),
    (r"^(k8s_openapi)::v1_\d+::(.*)::\w+::", r"\1::\2::"),
]


class UnnameableError(Exception):
    """A type or trait of the library has no public path."""


def kind_of(value):
    """The variant and the content of an enum in the JSON."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def in_brackets(items):
    return f"<{', '.join(items)}>" if items else ""


class RustSyntax:
    def __init__(self, crate, public_paths):
        self.definitions = crate["paths"]
        self.public_paths = public_paths
        self.self_type = "Self"
        self.elided_lifetime = "'_"

    def with_self(self, self_type):
        syntax = copy.copy(self)
        syntax.self_type = self_type
        return syntax

    def with_lifetime(self, elided_lifetime):
        syntax = copy.copy(self)
        syntax.elided_lifetime = elided_lifetime
        return syntax

    def path(self, path):
        if path["id"] in self.public_paths:
            return self.public_paths[path["id"]][0] + self.arguments(path["args"])
        definition = self.definitions.get(str(path["id"]))
        if definition is None or definition["crate_id"] == 0:
            raise UnnameableError(path["path"])
        name = "::".join(definition["path"])
        for pattern, replacement in PUBLIC_PATHS:
            name = re.sub(pattern, replacement, name)
        return name + self.arguments(path["args"])

    def lifetime(self, name):
        return self.elided_lifetime if name in (None, "'_") else name

    def arguments(self, arguments):
        if arguments is None:
            return ""
        kind, inner = kind_of(arguments)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, inner['inputs']))}){self.output(inner)}"
        written = [self.type(one["type"]) if "type" in one else self.lifetime(one["lifetime"]) for one in inner["args"]]
        for constraint in inner["constraints"]:
            written.append(f"{constraint['name']} = {self.type(constraint['binding']['equality']['type'])}")
        return in_brackets(written)

    def output(self, signature):
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""

    def type_or_inferred(self, type_):
        try:
            return self.type(type_)
        except UnnameableError:
            return "_"

    def type(self, type_):
        kind, inner = kind_of(type_)
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "primitive" | "generic":
                return {"Self": self.self_type, "never": "!"}.get(inner, inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' if len(inner) == 1 else ''})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                target = self.type(inner["type"])
                prefix = f"&{self.lifetime(inner['lifetime'])} {'mut ' if inner['is_mutable'] else ''}"
                return prefix.replace("'_ ", "") + (f"({target})" if " + " in target else target)
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                bounds = [self.path(bound["trait"]) for bound in inner["traits"]] + [inner["lifetime"]]
                return f"dyn {' + '.join(filter(None, bounds))}"
            case "function_pointer":
                inputs = (self.type(type_) for _, type_ in inner["sig"]["inputs"])
                return f"fn({', '.join(inputs)}){self.output(inner['sig'])}"
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}"
        raise NotImplementedError(kind)

    def bounds(self, bounds):
        written = []
        for kind, inner in map(kind_of, bounds):
            if kind == "trait_bound":
                lifetimes = in_brackets([parameter["name"] for parameter in inner["generic_params"]])
                binder = f"for{lifetimes} " if lifetimes else ""
                written.append(binder + ("?" if inner["modifier"] == "maybe" else "") + self.path(inner["trait"]))
            elif kind == "outlives":
                written.append(self.lifetime(inner))
            else:
                written.append(f"use<{', '.join(self.lifetime(kind_of(name)[1]) for name in inner)}>")
        return " + ".join(written)

    def parameter_names(self, generics):
        return in_brackets([parameter["name"] for parameter in generics["params"]])

    def generics(self, *scopes):
        """The parameters and the where clause of these scopes together."""
        lifetimes, types, conditions = [], [], []
        for scope in scopes:
            for parameter in scope["params"]:
                kind, inner = kind_of(parameter["kind"])
                if kind == "lifetime":
                    lifetimes.append(parameter["name"])
                elif kind == "const":
                    types.append(f"const {parameter['name']}: {self.type(inner['type'])}")
                elif not inner["is_synthetic"]:
                    types.append(f"{parameter['name']}: {self.bounds(inner['bounds'])}".removesuffix(": "))
            for predicate in (one["bound_predicate"] for one in scope["where_predicates"]):
                conditions.append(f"{self.type(predicate['type'])}: {self.bounds(predicate['bounds'])}")
        return in_brackets(lifetimes + types), f" where {', '.join(conditions)}" if conditions else ""

    def signature(self, name, function):
        """The signature of a trait's method."""
        parameters, conditions = self.generics(function["generics"])
        inputs = (f"{name}: {self.type(type_)}" for name, type_ in function["sig"]["inputs"])
        return f"fn {name}{parameters}({', '.join(inputs)}){self.output(function['sig'])}{conditions}"

    def free_signature(self, name, function, impl):
        """The signature outside of its `impl`, where the result can borrow from `&self` only by a named lifetime."""
        scopes = [impl["generics"], function["generics"]] if impl else [function["generics"]]
        inputs = function["sig"]["inputs"]
        borrowing = self
        if any(name == "self" and "borrowed_ref" in type_ for name, type_ in inputs):
            borrowing = self.with_lifetime("'it")
            scopes.append({"params": [{"name": "'it", "kind": "lifetime"}], "where_predicates": []})
        parameters, conditions = self.generics(*scopes)
        types = ((borrowing if name == "self" else self).type(type_) for name, type_ in inputs)
        arguments = ", ".join(f"a{index}: {type_}" for index, type_ in enumerate(types))
        qualifiers = "".join(f"{word} " for word in ("const", "async") if function["header"][f"is_{word}"])
        return f"{qualifiers}fn {name}{parameters}({arguments}){borrowing.output(function['sig'])}{conditions}"
