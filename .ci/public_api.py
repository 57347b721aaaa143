"""Fails if a change can stop a program of a release from compiling, or makes an item public by accident.

    public_api.py RELEASED PRESENT LIST     two folders with the JSON files of rustdoc, and the intended new paths

It lists the facts on which a program can rely: paths, signatures, types, traits, and the complete fields or variants
that it may write out. Each fact of the release must still hold. Hidden items count, and so do types that a
program can use but not name. Rustdoc omits those unless it documents private items.

cargo-semver-checks cannot do this: it compares no types, skips hidden items, and does not follow an item that has
moved to another package.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from api_items import Definition, Item, Packages
from api_notation import Names, Notation

# Traits that the compiler adds, and no stable program can name.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}

TYPE_KINDS = ("struct", "enum", "trait")


class Fact(NamedTuple):
    subject: str
    relation: str
    value: str = ""


def path_facts(path: str, item: Item, names: Names) -> Iterator[Fact]:
    target = names.packages.renamed_by(item)
    if target.kind in TYPE_KINDS:
        yield Fact(path, "names", names.of(target))
        # An alias cannot construct a tuple struct, and no `use` reaches variants through it.
        if item.kind == "enum" or item.kind == "struct" and "plain" not in item.details["kind"]:
            yield Fact(path, "is no type alias")
    else:
        yield from value_facts(path, target, Notation(names, target))


def value_facts(subject: str, item: Item, notation: Notation) -> Iterator[Fact]:
    """Returns the facts about an item without members."""
    details = item.details
    match item.kind:
        case "function":
            notation = notation.within(details["generics"])
            prefix = "".join(f"{word} " for word in ("async", "unsafe") if details["header"][f"is_{word}"])
            signature = notation.text(details["sig"]) + notation.generics(details["generics"])
            yield Fact(subject, "has the signature", f"{prefix}fn{signature}")
            if details["header"]["is_const"]:
                yield Fact(subject, "is a const fn")
        case "constant" | "assoc_const":
            yield Fact(subject, "is a constant of the type", notation.text(details["type"]))
        case "static":
            yield Fact(subject, "is a static of the type", notation.text(details["type"]))
        case "type_alias" | "assoc_type":
            yield Fact(subject, "stands for", notation.within(details["generics"]).text(details))
        case "use":
            yield Fact(subject, "names", "::".join(item.definition_of(details["id"])[1:]))
        case "module" | "macro" | "variant":
            yield Fact(subject, "is a", item.kind)
        case other:
            raise SystemExit(f"{subject} is a {other}, which this check cannot compare")


def field_facts(subject: str, item: Item, notation: Notation) -> Iterator[Fact]:
    """Returns the facts about the fields of a struct or a variant."""
    match item.details["kind"]:
        case {"tuple": numbers}:
            brackets = "(%s)"
        case {"plain": shape} | {"struct": shape}:
            numbers = shape["fields"]
            brackets = "{%s}"
        case _:
            numbers = []
            brackets = "none%s"
    fields = item.public(numbers)
    for field in fields:
        yield Fact(f"{subject}.{field.name}", "has the type", notation.text(field.details))
    if item.is_exhaustive and len(fields) == len(numbers):
        yield Fact(subject, "has exactly the fields", brackets % listed(fields))


def variant_facts(subject: str, item: Item, notation: Notation) -> Iterator[Fact]:
    variants = item.public(item.details["variants"])
    if item.is_exhaustive:
        yield Fact(subject, "has exactly the variants", listed(variants))
    for variant in variants:
        yield Fact(f"{subject}::{variant.name}", "is a", "variant")
        yield from field_facts(f"{subject}::{variant.name}", variant, notation)


def trait_facts(subject: str, item: Item, notation: Notation) -> Iterator[Fact]:
    members = item.public(item.details["items"])
    default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
    required = [member for member in members if not member.details[default[member.kind]]]
    yield Fact(subject, "requires exactly", listed(required))
    yield Fact(subject, "has the supertraits", notation.text(item.details["bounds"]))
    if item.details["is_dyn_compatible"]:
        yield Fact(subject, "is dyn compatible")
    for member in members:
        yield from value_facts(f"{subject}::{member.name}", member, notation)


def implementations(names: Names) -> Iterator[tuple[Item, set[Definition]]]:
    """Returns each `impl`, with the types and traits that a program needs to use it."""
    for root in names.packages.roots:
        for block in root.items(root.package["index"]):
            if block.kind != "impl" or block.details["blanket_impl"] or block.details["is_negative"]:
                continue
            trait = block.details["trait"]
            if not trait or trait["path"].split("::")[-1] not in UNSTABLE_TRAITS:
                needed = names.fresh()
                Notation(needed, block).each([block.details["for"], trait])
                yield block, set(needed.mentioned)


def implementation_facts(block: Item, names: Names) -> Iterator[Fact]:
    details = block.details
    trait = details["trait"]
    notation = Notation(names, block).within(details["generics"])
    subject = notation.text(details["for"])
    notation = notation.binding({"Self": subject})
    conditions = notation.generics(details["generics"])
    members = block.public(details["items"])
    if trait:
        yield Fact(subject, f"implements {notation.text(trait)}", conditions.strip())
        subject = f"<{subject} as {notation.text(trait)}>"
        members = [member for member in members if member.kind == "assoc_type"]
    for member in members:
        for fact in value_facts(f"{subject}::{member.name}", member, notation):
            yield fact._replace(value=fact.value + conditions)


def type_facts(item: Item, names: Names) -> Iterator[Fact]:
    subject = names.of(item)
    generics = item.details["generics"]
    notation = Notation(names, item).within(generics)
    yield Fact(subject, "is declared as", item.kind + notation.generics(generics))
    member_facts = {"struct": field_facts, "enum": variant_facts, "trait": trait_facts}[item.kind]
    yield from member_facts(subject, item, notation)


def listed(items: list[Item]) -> str:
    return ", ".join(sorted(item.name for item in items))


def facts(packages: Packages, released_paths: set[str]) -> set[Fact]:
    names = Names(packages, released_paths)
    found = {fact for path, item in packages.paths for fact in path_facts(path, item, names)}
    blocks = list(implementations(names))
    described: set[Definition] = set()
    while waiting := names.mentioned.keys() - described:
        described |= waiting
        for definition in waiting:
            found.update(type_facts(names.mentioned[definition], names))
        for block, needed in blocks:
            if needed & waiting and needed <= described:
                found.update(implementation_facts(block, names))
    return found


def breaks(released: Packages, present: Packages) -> list[str]:
    """Describes each fact of the release that has ceased to hold."""
    released_paths = {path for path, _ in released.paths}
    present_facts = facts(present, released_paths)
    values = {(fact.subject, fact.relation): fact.value for fact in sorted(present_facts)}
    return [
        f"released: {' '.join(fact).strip()}\n     now: {values.get((fact.subject, fact.relation), 'not so')}"
        for fact in sorted(facts(released, released_paths) - present_facts)
    ]


def additions(released: Packages, present: Packages) -> set[str]:
    """Returns the paths that the release lacks, also those of methods, fields and variants."""
    released_paths = {path for path, _ in released.paths}
    known = Names(present, released_paths).known
    # A released type keeps its name, so a shorter path to it does not make its members new.
    of_new_items = {path for path, item in present.paths if present.renamed_by(item).definition not in known}
    return subjects(facts(present, released_paths | of_new_items)) - subjects(facts(released, released_paths))


def subjects(found: set[Fact]) -> set[str]:
    """Returns the paths that the facts are about, without generics. An implemented trait is no path."""
    return {
        re.sub("<.*>", "", fact.subject)
        for fact in found
        if not fact.relation.startswith("implements") and not fact.subject.startswith("<")
    }


def list_errors(added: set[str], text: str) -> list[str]:
    """Compares the new paths with the text of their list."""
    intended = {line.partition("#")[0].strip() for line in text.splitlines()} - {""}
    unlisted = [f"new, but not listed: {path}" for path in sorted(added - intended)]
    outdated = [f"listed, but not new: {path}" for path in sorted(intended - added)]
    return unlisted + outdated


def main(released_folder: str, present_folder: str, list_file: str) -> None:
    released = Packages(Path(released_folder))
    present = Packages(Path(present_folder))
    if found := breaks(released, present):
        print(*found, sep="\n")
        sys.exit("these changes break programs of a release; CONTRIBUTING.md says how to avoid them")
    if found := list_errors(additions(released, present), Path(list_file).read_text(encoding="utf-8-sig")):
        print(*found, sep="\n")
        sys.exit(f"a release promises each public path; make the new ones private, or update {list_file}")


if __name__ == "__main__":
    main(*sys.argv[1:])
