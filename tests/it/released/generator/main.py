#!/usr/bin/env python3
"""Rewrites tests/it/released/api so that it pins the public items of a commit."""

import argparse
import os
import subprocess
import tempfile
import textwrap
from collections import defaultdict
from pathlib import Path

from pins import item_pins
from rustdoc import Crate, inner, kind
from syntax import Unnameable, shorten

API: Path = Path(__file__).resolve().parents[1] / "api"
REPOSITORY: Path = API.parents[3]

# The layers that exist only with the `tui` feature.
TUI_LAYERS: frozenset[str] = frozenset({"dashboard", "tui"})

MODULE_HEAD: str = """\
//! Pins the public items of commit `{commit}`. The build fails if one is lost, changes its signature or grows.
//!
//! `../generator/main.py` writes this folder. Do not edit it: an error here is a break in the library.
#![allow(
    unused,
    unused_qualifications,
    clippy::all,
    clippy::pedantic,
    reason = "the pins repeat the library's signatures and only have to compile"
)]

"""


def document(commit: str) -> Crate:
    """Runs rustdoc on a copy of `commit`. The released paths in the `compat` files are hidden items."""
    target = REPOSITORY / "target" / "released"
    with tempfile.TemporaryDirectory() as copy:
        archive = subprocess.run(["git", "archive", commit], cwd=REPOSITORY, check=True, stdout=subprocess.PIPE)
        subprocess.run(["tar", "-xm"], cwd=copy, check=True, input=archive.stdout)
        options = ["-Z", "unstable-options", "--output-format", "json", "--document-hidden-items"]
        environment = os.environ | {"RUSTC_BOOTSTRAP": "1", "CARGO_TARGET_DIR": str(target)}
        subprocess.run(["cargo", "rustdoc", "--locked", "--lib", "--", *options], cwd=copy, check=True, env=environment)
    return Crate(target / "doc" / "krescue.json")


def by_module(paths: list[str]) -> list[tuple[str, str]]:
    """Returns each module with its comma-separated names."""
    names: dict[str, set[str]] = defaultdict(set)
    for path in paths:
        module, _, name = path.rpartition("::")
        names[module].add(name)
    return [(module, ", ".join(sorted(names[module]))) for module in sorted(names)]


def wrapped(lines: list[str]) -> str:
    wrapper = textwrap.TextWrapper(120, subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
    return "".join(wrapper.fill(line) + "\n" for line in lines)


def layer_file(crate: Crate, layer: str, commit: str) -> str:
    def is_in_layer(path: str) -> bool:
        return path.split("::")[1] == layer

    paths = [path for paths in crate.paths.values() for path in paths if is_in_layer(path)]
    lines = [f"items!({module}: {names});" for module, names in by_module(paths)]
    for path, item in sorted((paths[0], item) for item, paths in crate.paths.items() if is_in_layer(paths[0])):
        try:
            pins = list(item_pins(crate, crate.items[item]))
        except Unnameable as error:
            raise SystemExit(f"Cannot pin {path}: {error} has no public path.") from error
        lines += ["", *pins] if pins else []
    imports, code = shorten("\n".join(lines))
    uses = [f"use {module}::{{{names}}};" for module, names in by_module(imports)]
    head = [f"//! The public items of `krescue::{layer}` at commit `{commit}`. Generated: do not edit.", ""]
    return wrapped([*head, *uses, "", "use crate::released::pins::Auto;", "", *code.split("\n")])


def members_file(crate: Crate) -> str:
    """Lists the public fields, methods and associated items, one line for each type or trait."""
    lines = []
    for item in (crate.items[item] for item in crate.paths):
        if kind(item) == "trait":
            members = [crate.items[member] for member in inner(item)["items"]]
        elif kind(item) in ("struct", "enum"):
            impls = [inner(crate.items[impl]) for impl in inner(item)["impls"]]
            ids = [member for impl in impls if not impl["trait"] for member in impl["items"]]
            if "plain" in inner(item).get("kind", {}):
                ids += inner(item)["kind"]["plain"]["fields"]
            members = [crate.items[member] for member in ids if crate.items[member]["visibility"] == "public"]
        else:
            continue
        if members:
            lines.append(" ".join([item["name"], *sorted(member["name"] for member in members)]) + "\n")
    return "".join(sorted(lines))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the released commit")
    parser.add_argument("--json", type=Path, help="rustdoc's output for that commit, instead of running rustdoc")
    arguments = parser.parse_args()
    resolve = ["git", "rev-parse", "--short=8", "--verify", f"{arguments.commit}^{{commit}}"]
    commit = subprocess.check_output(resolve, cwd=REPOSITORY, text=True).strip()
    crate = Crate(arguments.json) if arguments.json else document(commit)

    layers = sorted({path.split("::")[1] for paths in crate.paths.values() for path in paths})
    files = {f"{layer}.rs": layer_file(crate, layer, commit) for layer in layers}
    gate = '#[cfg(feature = "tui")]\n'
    modules = [f"{gate if layer in TUI_LAYERS else ''}#[rustfmt::skip]\nmod {layer};\n" for layer in layers]
    files["mod.rs"] = MODULE_HEAD.format(commit=commit) + "".join(modules)
    files["members.txt"] = members_file(crate)
    for name, text in files.items():
        (API / name).write_text(text)


if __name__ == "__main__":
    main()
