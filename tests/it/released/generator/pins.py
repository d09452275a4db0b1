"""Writes the pins of each kind of public item, in the macros of ../pins.rs."""

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from rustdoc import Crate, Json, inner, is_exhaustive, kind
from syntax import Syntax, angled, named_parameters

STATIC: str = "'static"
IMPL_LIFETIME: str = "'any"

NO_GENERICS: Json = {"params": [], "where_predicates": []}

AUTO_TRAITS: frozenset[str] = frozenset(
    f"«std::{path}»"
    for path in ("marker::Send", "marker::Sync", "marker::Unpin", "panic::UnwindSafe", "panic::RefUnwindSafe")
)

# Stable Rust cannot name the first four. A `Drop` bound promises nothing to a caller.
SKIPPED_TRAITS: frozenset[str] = frozenset({"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin", "Drop"})


def item_pins(crate: Crate, item: Json) -> Iterator[str]:
    """Pins an item at each of its public paths."""
    syntax, paths = Syntax(crate), crate.paths[item["id"]]
    match kind(item):
        case "module":
            pass
        case "function":
            for path in paths:
                yield from function_pins(syntax, path, inner(item), NO_GENERICS)
        case "constant" | "static":
            for path in paths:
                yield constant_pin(syntax, path, item)
        case "type_alias":
            for path in paths:
                yield alias_pin(syntax, item, path, syntax.type(inner(item)["type"]))
        case "struct" | "enum":
            yield from type_pins(syntax, item, paths)
        case "trait":
            yield from trait_pins(syntax, item, paths)
        case other:
            raise SystemExit(f"This script cannot pin {paths[0]}, which is a {other}.")


def bracketed(parameters: list[str]) -> str:
    return f"where[{', '.join(parameters)}] " if parameters else ""


def own_arguments(item: Json) -> str:
    return angled([it["name"] for it in named_parameters(inner(item)["generics"])])


def constant_pin(syntax: Syntax, path: str, item: Json) -> str:
    return f"constant!({path} => {replace(syntax, elided=STATIC, may_infer=True).type(inner(item)['type'])});"


def alias_pin(syntax: Syntax, item: Json, path: str, target: str) -> str:
    return f"alias!({bracketed(syntax.parameters(inner(item)['generics']))}{path}{own_arguments(item)} = {target});"


def type_pins(syntax: Syntax, item: Json, paths: list[str]) -> Iterator[str]:
    crate, definition = syntax.crate, inner(item)
    this = syntax.name(item["id"]) + own_arguments(item)
    syntax = replace(syntax, self_type=this)
    head = bracketed(syntax.parameters(definition["generics"])) + this
    if kind(item) == "enum":
        variants = [crate.items[variant] for variant in definition["variants"]]
        listed = ", ".join(f"{it['name']} {field_list(syntax, it)}".strip() for it in variants)
        yield f"variants!({head} {{ {listed}{'' if is_exhaustive(item) else '; _'} }});"
    else:
        fields = field_list(syntax, item)
        if fields != "{ ; .. }":
            yield f"fields!({head} {fields or '{}'});"
        yield from constructor_pins(syntax, item, paths)
    for path in paths[1:]:
        yield alias_pin(syntax, item, path, this)
    impls = [inner(crate.items[impl]) for impl in definition["impls"]]
    yield from impl_pins(syntax, impls)
    for impl in (impl for impl in impls if not impl["trait"]):
        owner, generics = impl_scope(syntax, impl)
        for member in sorted((crate.items[member] for member in impl["items"]), key=lambda it: str(it["name"])):
            if member["visibility"] == "public":
                start = f"<{owner.self_type}>" if "<" in owner.self_type else owner.self_type
                yield from member_pins(owner, f"{start}::{member['name']}", member, generics)


def impl_scope(syntax: Syntax, impl: Json) -> tuple[Syntax, Json]:
    """Returns the meaning of `Self` in an `impl` block, and its generics with a name for an elided lifetime."""
    named = replace(syntax, elided=IMPL_LIFETIME)
    this, generics = named.type(impl["for"]), impl["generics"]
    if IMPL_LIFETIME in this + (named.path(impl["trait"]) if impl["trait"] else ""):
        lifetime = {"name": IMPL_LIFETIME, "kind": {"lifetime": {"outlives": []}}}
        generics = generics | {"params": [lifetime, *generics["params"]]}
    return replace(syntax, self_type=this), generics


def field_list(syntax: Syntax, item: Json) -> str:
    """Writes the public fields of a struct or variant, with `..` if another crate cannot list them all."""
    shape = inner(item)["kind"]
    if isinstance(shape, str):
        return "" if is_exhaustive(item) else "{ ; .. }"
    [(form, it)] = shape.items()
    ids, has_private = (it, None in it) if form == "tuple" else (it["fields"], it["has_stripped_fields"])
    fields = [syntax.crate.items[field] for field in ids if field is not None]
    listed = ", ".join(f"{field['name']}: {replace(syntax, may_infer=True).type(inner(field))}" for field in fields)
    return f"{{ {listed}{'; ..' if has_private or not is_exhaustive(item) else ''} }}"


def constructor_pins(syntax: Syntax, item: Json, paths: list[str]) -> Iterator[str]:
    """Pins the name of a unit or tuple struct as a value, which a type alias would not provide."""
    shape = inner(item)["kind"]
    for path in paths if is_exhaustive(item) else []:
        if shape == "unit":
            yield f"constant!({path} => {syntax.self_type});"
        elif "tuple" in shape and None not in shape["tuple"]:
            fields = [inner(syntax.crate.items[field]) for field in shape["tuple"]]
            generics = bracketed(syntax.parameters(inner(item)["generics"]))
            yield f"signature!({generics}{path} => fn{syntax.call(fields, {'generic': 'Self'})});"


def impl_pins(syntax: Syntax, impls: list[Json]) -> Iterator[str]:
    """Pins trait implementations with their associated types, one line for those with the same generics."""
    groups: dict[tuple[str, str, str], set[str]] = defaultdict(set)
    for impl in impls:
        if not impl["trait"] or impl["blanket_impl"] or impl["is_negative"]:
            continue
        name = syntax.crate.summaries[impl["trait"]["id"]]["path"][-1]
        if name in SKIPPED_TRAITS:
            continue
        this, generics = impl_scope(syntax, impl)
        this = replace(this, elided=IMPL_LIFETIME)
        members = [syntax.crate.items[member] for member in impl["items"]]
        types = tuple(f"{it['name']} = {this.type(inner(it)['type'])}" for it in members if kind(it) == "assoc_type")
        bound, parameters = this.path(impl["trait"], types), this.parameters(generics)
        if name == "Deserialize" and "'de" in parameters:
            parameters.remove("'de")
            bound = "«serde::de::DeserializeOwned»"
        groups[angled(parameters), this.self_type, this.where(generics)].add(bound)
    for (declared, type_, where), traits in sorted(groups.items()):
        if AUTO_TRAITS <= traits:
            traits = traits - AUTO_TRAITS | {"Auto"}
        bounds = " + ".join(sorted(traits, key=lambda it: it.partition("»")[0].rpartition("::")[2] + it))
        if declared:
            pinned = "Pinned" + angled(sorted(set(re.findall(r"'(?!static)\w+", bounds))))
            yield f"compiles!(trait {pinned}: {bounds} {{}} impl{declared} {pinned} for {type_}{where} {{}});"
        else:
            yield f"implements!({type_}: {bounds});"


def member_pins(syntax: Syntax, path: str, member: Json, outer: Json) -> Iterator[str]:
    if kind(member) == "function":
        yield from function_pins(syntax, path, inner(member), outer)
    else:
        yield constant_pin(syntax, path, member)


def function_pins(syntax: Syntax, path: str, function: Json, outer: Json) -> Iterator[str]:
    """Pins a function as a pointer where one can hold it, and otherwise by a caller with the same signature."""
    inputs, output, header = function["sig"]["inputs"], function["sig"]["output"], function["header"]
    own = function["generics"]
    fits_pointer = not (own["params"] or header["is_async"] or outer["where_predicates"] or "impl_trait" in str(output))
    if fits_pointer:
        lifetimes, types, result = signature(replace(syntax, may_infer=True), function)
        pointer = f"{'for' + angled(lifetimes) + ' ' if lifetimes else ''}fn({', '.join(types)}){result}"
        yield f"signature!({bracketed(syntax.parameters(outer))}{path} => {pointer});"
    if header["is_const"] or not fits_pointer:
        lifetimes, types, result = signature(replace(syntax, may_infer=True), function)
        names = [
            "this" if name == "self" else name if name.isidentifier() and name != "_" else f"input_{index}"
            for index, (name, _) in enumerate(inputs)
        ]
        explicit = angled([it["name"] for it in named_parameters(own) if "lifetime" not in it["kind"]])
        call = (
            f"{path}{'::' + explicit if explicit else ''}({', '.join(names)}){'.await' if header['is_async'] else ''}"
        )
        if re.search(r"(?<![\w'])_\b", result):
            # A type without a public path can be inferred only in a body.
            call, result = f"let _: {result.removeprefix(' -> ')} = {call};", ""
        qualifier = "const " if header["is_const"] else "async " if header["is_async"] else ""
        generics = angled(lifetimes + syntax.parameters(outer, own))
        arguments = ", ".join(f"{name}: {type_}" for name, type_ in zip(names, types))
        yield f"compiles!({qualifier}fn pin{generics}({arguments}){result}{syntax.where(outer, own)} {{ {call} }});"


def signature(syntax: Syntax, function: Json) -> tuple[list[str], list[str], str]:
    """Returns the lifetimes to declare, the input types and ` -> Output`.

    A result that borrows from `&self` needs a named lifetime, because `self` is an ordinary argument in a pin.
    """
    inputs, output = function["sig"]["inputs"], function["sig"]["output"]
    types = [syntax.type(type_) for _, type_ in inputs]
    if not output:
        return [], types, ""
    if inputs and inputs[0][0] == "self" and "borrowed_ref" in inputs[0][1]:
        named = inputs[0][1]["borrowed_ref"]["lifetime"]
        borrowing = replace(syntax, elided=named or "'this")
        if borrowing.type(output) != syntax.type(output):
            return (
                [] if named else ["'this"],
                [borrowing.type(inputs[0][1]), *types[1:]],
                f" -> {borrowing.type(output)}",
            )
    return [], types, f" -> {syntax.type(output)}"


def trait_pins(syntax: Syntax, item: Json, paths: list[str]) -> Iterator[str]:
    """Pins a trait for its callers, and for a program that implements it with the required items alone."""
    crate, definition, name = syntax.crate, inner(item), syntax.name(item["id"])
    members = [crate.items[member] for member in definition["items"]]
    supertraits = syntax.bounds(definition["bounds"])
    yield outside_impl(syntax, name, supertraits, members)
    if supertraits:
        yield f"compiles!(trait Pinned: {supertraits} {{}} impl<This: {name}> Pinned for This {{}});"
    for path in paths[1:]:
        yield f"compiles!(trait Pinned: {name} {{}} impl<This: {path}> Pinned for This {{}});"
    if definition["is_dyn_compatible"]:
        yield f"compiles!(fn pin(_: &dyn {name}) {{}});"
    bound = {"trait_bound": {"trait": {"id": item["id"], "args": None}, "generic_params": [], "modifier": "none"}}
    outer: Json = {"params": [{"name": "This", "kind": {"type": {"bounds": [bound]}}}], "where_predicates": []}
    caller = replace(syntax, self_type="This")
    for member in members:
        path = f"<This as {name}>::{member['name']}"
        if kind(member) == "function":
            yield from function_pins(caller, path, inner(member), outer)
        elif kind(member) == "assoc_const":
            type_ = replace(caller, may_infer=True).type(inner(member)["type"])
            yield f"compiles!(fn pin<This: {name}>() {{ has_type!(&{path}, {type_}); }});"
        else:
            bounds = caller.bounds(inner(member)["bounds"])
            yield f"compiles!(fn needs<T: {bounds}>() {{}} fn pin<This: {name}>() {{ needs::<{path}>(); }});"
    impls = [inner(crate.items[impl]) for impl in definition["implementations"]]
    impls = [it for it in impls if not is_private_blanket(crate, it)]
    foreign = [it for it in impls if crate.summaries[it["for"]["resolved_path"]["id"]]["crate_id"] != 0]
    yield from impl_pins(syntax, foreign)


def is_private_blanket(crate: Crate, impl: Json) -> bool:
    """Checks for `impl<T: Private> Trait for T`, which no type of another crate can use."""
    parameters = [it for it in impl["generics"]["params"] if it["name"] == impl["for"].get("generic")]
    bounds = [bound for it in parameters for bound in it["kind"]["type"]["bounds"]]
    traits = [it["trait_bound"]["trait"]["id"] for it in bounds if "trait_bound" in it]
    return any(it not in crate.paths and crate.summaries.get(it, {}).get("crate_id", 0) == 0 for it in traits)


def outside_impl(syntax: Syntax, name: str, supertraits: str, members: list[Json]) -> str:
    required, conditions = [], [f"Self: {supertraits}"] if supertraits else []
    for member in members:
        it = inner(member)
        if kind(member) == "assoc_type":
            required.append(f"type {member['name']} = T;")
            conditions.append(f"T: {syntax.bounds(it['bounds'])}")
        elif kind(member) == "assoc_const" and it["value"] is None:
            required.append(f"const {member['name']}: {syntax.type(it['type'])} = crate::released::pins::never();")
        elif kind(member) == "function" and not it["has_body"]:
            inputs = [
                f"{'self' if name == 'self' else '_'}: {syntax.type(type_)}" for name, type_ in it["sig"]["inputs"]
            ]
            result = f" -> {syntax.type(it['sig']['output'])}" if it["sig"]["output"] else ""
            head = f"fn {member['name']}{angled(syntax.parameters(it['generics']))}({', '.join(inputs)}){result}"
            required.append(f"{head}{syntax.where(it['generics'])} {{ unreachable!() }}")
    where = f" where {', '.join(conditions)}" if conditions else ""
    return f"compiles!(struct Outside<T>(T); impl<T> {name} for Outside<T>{where} {{ {' '.join(required)} }});"
