"""Writes rustdoc's types, bounds and generics as Rust that compiles in another crate.

A path is written between « and », so that `shorten` can replace it with an import.
"""

import re
from collections import Counter
from dataclasses import dataclass, replace

from rustdoc import Crate, Json

# rustdoc names the module that defines a foreign item, which is often private. The first match gives the public one.
PUBLIC_MODULES: list[tuple[str, str]] = [
    (r"(?:core|alloc|std)::(sync::atomic|sync::mpsc|\w+)", r"std::\1"),
    (r"serde_core", "serde"),
    (r"clap_builder::builder::possible_value", "clap::builder"),
    (r"clap_builder", "clap"),
    (r"ratatui_core::terminal", "ratatui"),
    (r"ratatui_core::(\w+)", r"ratatui::\1"),
    (r"ratatui_crossterm", "ratatui::backend"),
    (r"(kafka_protocol::\w+|jiff::tz|toml::de|crossterm::event)", r"\1"),
    (r"(\w+)", r"\1"),
]

PRELUDE: frozenset[str] = frozenset(
    "std::" + path
    for path in """boxed::Box clone::Clone cmp::Eq cmp::Ord cmp::PartialEq cmp::PartialOrd convert::From convert::Into
    default::Default iter::DoubleEndedIterator iter::ExactSizeIterator iter::IntoIterator iter::Iterator marker::Copy
    marker::Send marker::Sized marker::Sync marker::Unpin ops::Fn ops::FnMut ops::FnOnce option::Option result::Result
    string::String vec::Vec""".split()
)

# The names that the pins declare or use for themselves.
RESERVED: frozenset[str] = frozenset({"Auto", "Outside", "Pinned", "Same", "This"})


class Unnameable(Exception):
    """A public signature has a type that no public path leads to."""


@dataclass(frozen=True)
class Syntax:
    crate: Crate
    self_type: str = "Self"
    # The lifetime to write where the source has none.
    elided: str | None = None
    # Whether `_` may stand for a type without a public path.
    may_infer: bool = False

    def name(self, item: int) -> str:
        if item in self.crate.paths:
            return f"«{self.crate.paths[item][0]}»"
        summary = self.crate.summaries[item]
        defined = "::".join(summary["path"])
        if summary["crate_id"] == 0:
            raise Unnameable(defined)
        matches = ((re.match(pattern, defined), public) for pattern, public in PUBLIC_MODULES)
        module = next(match.expand(public) for match, public in matches if match)
        return f"«{module}::{summary['path'][-1]}»"

    def path(self, path: Json, constraints: tuple[str, ...] = ()) -> str:
        return self.name(path["id"]) + self.arguments(path["args"], constraints)

    def arguments(self, arguments: Json | None, constraints: tuple[str, ...] = ()) -> str:
        if arguments and "parenthesized" in arguments:
            call = arguments["parenthesized"]
            return self.call(call["inputs"], call["output"])
        listed = arguments["angle_bracketed"] if arguments else {"args": [], "constraints": []}
        parts = [self.argument(argument) for argument in listed["args"]]
        parts += [f"{it['name']} = {self.type(it['binding']['equality']['type'])}" for it in listed["constraints"]]
        return angled([*parts, *constraints])

    def argument(self, argument: Json) -> str:
        if "lifetime" in argument:
            return self.lifetime(argument["lifetime"]) or "'_"
        return self.type(argument["type"]) if "type" in argument else str(argument["const"]["expr"])

    def lifetime(self, lifetime: str | None) -> str | None:
        return self.elided if lifetime in (None, "'_") else lifetime

    def call(self, inputs: list[Json], output: Json | None) -> str:
        """Writes `(A, B) -> C`, which has its own scope for elided lifetimes."""
        own = replace(self, elided=None)
        return f"({', '.join(map(own.type, inputs))})" + (f" -> {own.type(output)}" if output else "")

    def type(self, type_: Json) -> str:
        [(form, it)] = type_.items()
        match form:
            case "resolved_path":
                try:
                    return self.path(it)
                except Unnameable:
                    if self.may_infer:
                        return "_"
                    raise
            case "generic":
                return self.self_type if it == "Self" else str(it)
            case "primitive":
                return "!" if it == "never" else str(it)
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' if len(it) == 1 else ''})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                lifetime, target = self.lifetime(it["lifetime"]), self.type(it["type"])
                if target.startswith(("dyn ", "impl ")) and " + " in target:
                    target = f"({target})"
                return f"&{lifetime + ' ' if lifetime else ''}{'mut ' if it['is_mutable'] else ''}{target}"
            case "dyn_trait":
                traits = [binder(one["generic_params"]) + self.path(one["trait"]) for one in it["traits"]]
                return "dyn " + " + ".join(traits + ([self.lifetime(it["lifetime"]) or "'_"] if it["lifetime"] else []))
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "function_pointer":
                inputs = [input_ for _, input_ in it["sig"]["inputs"]]
                return f"{binder(it['generic_params'])}fn{self.call(inputs, it['sig']['output'])}"
            case "qualified_path":
                return f"<{self.type(it['self_type'])} as {self.path(it['trait'])}>::{it['name']}"
        raise SystemExit(f"This script cannot write a type of the form {form}.")

    def bounds(self, bounds: list[Json]) -> str:
        return " + ".join(map(self.bound, bounds))

    def bound(self, bound: Json) -> str:
        if "outlives" in bound:
            return self.lifetime(bound["outlives"]) or "'_"
        if "use" in bound:
            return f"use<{', '.join(name for captured in bound['use'] for name in captured.values())}>"
        it = bound["trait_bound"]
        return binder(it["generic_params"]) + ("?" if it["modifier"] == "maybe" else "") + self.path(it["trait"])

    def parameters(self, *generics: Json) -> list[str]:
        """Declares generic parameters with their bounds, lifetimes first."""
        declared = []
        for parameter in named_parameters(*generics):
            [(form, it)] = parameter["kind"].items()
            if form == "const":
                declared.append(f"const {parameter['name']}: {self.type(it['type'])}")
            else:
                bounds = " + ".join(it["outlives"]) if form == "lifetime" else self.bounds(it["bounds"])
                declared.append(parameter["name"] + (f": {bounds}" if bounds else ""))
        return declared

    def where(self, *generics: Json) -> str:
        predicates = [it["bound_predicate"] for one in generics for it in one["where_predicates"]]
        parts = [
            f"{binder(it['generic_params'])}{self.type(it['type'])}: {self.bounds(it['bounds'])}" for it in predicates
        ]
        return f" where {', '.join(parts)}" if parts else ""


def named_parameters(*generics: Json) -> list[Json]:
    """Returns the parameters, lifetimes first, without those that stand for an `impl Trait` argument."""
    parameters = [it for one in generics for it in one["params"] if not it["kind"].get("type", {}).get("is_synthetic")]
    return sorted(parameters, key=lambda it: "lifetime" not in it["kind"])


def angled(parts: list[str]) -> str:
    return f"<{', '.join(parts)}>" if parts else ""


def binder(parameters: list[Json]) -> str:
    return f"for{angled([it['name'] for it in parameters])} " if parameters else ""


def shorten(code: str) -> tuple[list[str], str]:
    """Returns the paths to import, and `code` with short names for them. A name with two meanings keeps its path."""
    paths = set(re.findall("«(.*?)»", code)) | PRELUDE
    last = {path: path.rpartition("::")[2] for path in paths}
    meanings = Counter(last.values())
    short = {path for path, name in last.items() if meanings[name] == 1 and name not in RESERVED} | PRELUDE
    return sorted(short - PRELUDE), re.sub("«(.*?)»", lambda it: last[it[1]] if it[1] in short else it[1], code)
