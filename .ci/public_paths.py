"""Lists the public paths of the packages, or checks that those of a release still exist.

    public_paths.py FOLDER            prints the paths, from the JSON files of rustdoc in FOLDER
    public_paths.py FOLDER LIST       prints the paths of LIST that are missing, and fails if there are any

A line has the path of an item, and then its fields, variants, methods and traits. Hidden items count, and
so do exports of items from another package. cargo-semver-checks reports both as removed.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

Json = dict[str, Any]

# Traits that `derive` adds, and no stable program can name.
OF_THE_COMPILER = {"+StructuralPartialEq", "+TrivialClone"}


class Item(NamedTuple):
    """An item, with the package that defines it."""

    package: Json
    data: Json

    @property
    def kind(self) -> str:
        return str(next(iter(self.data["inner"])))

    @property
    def details(self) -> Any:
        return self.data["inner"][self.kind]

    def public(self, ids: list[int | None]) -> Iterator["Item"]:
        """Returns the items with these numbers. Rustdoc omits the private ones."""
        index = self.package["index"]
        return (Item(self.package, index[str(id)]) for id in ids if str(id) in index)


def definition(item: Item, id: int | None) -> tuple[str, ...]:
    """Returns the kind of the item with this number, and the path of its definition."""
    summary = item.package["paths"].get(str(id))
    return (summary["kind"], *summary["path"]) if summary else ()


def fields(item: Item, shape: Any) -> Iterator[str]:
    """Returns the names of the fields of a struct or a variant."""
    for details in shape.values() if isinstance(shape, dict) else []:
        # A tuple has only the list.
        ids = details["fields"] if isinstance(details, dict) else details
        yield from (field.data["name"] for field in item.public(ids))


class Packages:
    def __init__(self, folder: Path) -> None:
        packages = [json.loads(file.read_text()) for file in sorted(folder.glob("epaxos_*.json"))]
        self.roots = [Item(package, package["index"][str(package["root"])]) for package in packages]
        self.definitions = {
            definition(root, item.data["id"]): item
            for root in self.roots
            for item in root.public(list(root.package["paths"]))
        }

    def find(self, origin: Item, id: int | None) -> Item | None:
        """Returns an item that `origin` names, unless it belongs to a dependency."""
        return next(origin.public([id]), None) or self.definitions.get(definition(origin, id))

    def children(self, module: Item) -> Iterator[tuple[str, Item | None]]:
        for item in module.public(module.details["items"]):
            if item.kind != "use":
                yield item.data["name"], item
            elif (target := self.find(item, item.details["id"])) and item.details["is_glob"]:
                yield from self.children(target)
            else:
                yield item.details["name"], target

    def members(self, item: Item | None) -> Iterator[str]:
        if item is None:
            return
        if item.kind == "type_alias" and (alias := item.details["type"].get("resolved_path")):
            yield from self.members(self.find(item, alias["id"]))
        elif item.kind == "trait":
            yield from (member.data["name"] for member in item.public(item.details["items"]))
        elif item.kind in ("struct", "enum"):
            yield from fields(item, item.details.get("kind"))
            for variant in item.public(item.details.get("variants", [])):
                yield (name := variant.data["name"])
                yield from (f"{name}.{field}" for field in fields(variant, variant.details["kind"]))
            for block in item.public(item.details["impls"]):
                if not (trait := block.details["trait"]):
                    yield from (member.data["name"] for member in block.public(block.details["items"]))
                elif not block.details["blanket_impl"] and not block.details["is_synthetic"]:
                    yield from {"+" + trait["path"].split("::")[-1]} - OF_THE_COMPILER

    def paths(self, path: str, module: Item) -> Iterator[tuple[str, set[str]]]:
        for name, item in self.children(module):
            yield f"{path}::{name}", set(self.members(item))
            if item and item.kind == "module":
                yield from self.paths(f"{path}::{name}", item)


def main(folder: str, released: str | None = None) -> int:
    packages = Packages(Path(folder))
    present: dict[str, set[str]] = {}
    for root in packages.roots:
        for path, members in packages.paths(root.data["name"], root):
            present.setdefault(path, set()).update(members)
    if released is None:
        for path in sorted(present):
            print(path, *sorted(present[path]))
        return 0
    missing = []
    for path, *names in map(str.split, Path(released).read_text().splitlines()):
        if path in present:
            missing += [f"{path}::{name}" for name in names if name not in present[path]]
        else:
            missing.append(path)
    for path in missing:
        print(f"{path} is released, and no longer exists")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
