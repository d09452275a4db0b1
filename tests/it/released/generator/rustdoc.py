"""Reads rustdoc's JSON output, and finds every path by which another crate can name an item."""

import json
from collections import defaultdict
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# The version that Rust 1.95 writes. The format is unstable, so another version needs a review of this generator.
FORMAT_VERSION: int = 57


def kind(item: Json) -> str:
    return str(next(iter(item["inner"])))


def inner(item: Json) -> Json:
    found: Json = item["inner"][kind(item)]
    return found


def is_exhaustive(item: Json) -> bool:
    return "non_exhaustive" not in item["attrs"]


def is_hidden(item: Json) -> bool:
    return {"other": "#[doc(hidden)]"} in item["attrs"]


class Crate:
    def __init__(self, file: Path) -> None:
        document: Json = json.loads(file.read_text())
        if document["format_version"] != FORMAT_VERSION:
            raise SystemExit(f"{file} has format {document['format_version']}. This script reads {FORMAT_VERSION}.")
        self.items: dict[int, Json] = {int(key): item for key, item in document["index"].items()}
        self.summaries: dict[int, Json] = {int(key): summary for key, summary in document["paths"].items()}
        found: dict[int, dict[str, bool]] = defaultdict(dict)
        self._walk(document["root"], self.items[document["root"]]["name"], False, found)
        # The first path of an item is its shortest documented one.
        self.paths: dict[int, list[str]] = {
            item: sorted(hidden, key=lambda path: (hidden[path], path.count("::"), path))
            for item, hidden in found.items()
        }

    def _walk(self, module: int, prefix: str, in_hidden: bool, found: dict[int, dict[str, bool]]) -> None:
        for name, item, hidden in self._names(module):
            path = f"{prefix}::{name}"
            found[item][path] = in_hidden or hidden
            if kind(self.items[item]) == "module":
                self._walk(item, path, in_hidden or hidden, found)

    def _names(self, module: int) -> list[tuple[str, int, bool]]:
        """Returns the name, the id and the hidden state of each public item of a module."""
        named: list[tuple[str, int, bool]] = []
        globbed: list[tuple[str, int, bool]] = []
        for item in (self.items[child] for child in inner(self.items[module])["items"]):
            if item["visibility"] != "public":
                continue
            if kind(item) != "use":
                named.append((item["name"], item["id"], is_hidden(item)))
            elif inner(item)["is_glob"]:
                names = self._names(inner(item)["id"])
                globbed += [(name, target, hidden or is_hidden(item)) for name, target, hidden in names]
            else:
                named.append((inner(item)["name"], inner(item)["id"], is_hidden(item)))
        taken = {(name, self._is_value(item)) for name, item, _ in named}
        return named + [entry for entry in globbed if (entry[0], self._is_value(entry[1])) not in taken]

    def _is_value(self, item: int) -> bool:
        return kind(self.items[item]) in ("function", "constant", "static")
