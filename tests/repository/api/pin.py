#!/usr/bin/env python3
"""Writes Rust code that compiles only while the public API of a release still exists.

    tests/repository/api/pin.py COMMIT NAME    pins COMMIT in NAME.rs. Add NAME to mod.rs
    tests/repository/api/pin.py --check        fails if the working tree has public API that no file here lists
    tests/repository/api/pin.py --accept       lists that API in unreleased.rs

This reads rustdoc's JSON, and writes the file beside this script, without the lines that a release already has. The pins cover:

- every public path, also those that the documentation hides;
- the signatures of functions and methods, and the types of constants and fields;
- the traits that a type implements, including Send and Sync;
- what an implementation of a trait must and may provide;
- the exact variants of enums, and the exact fields of structs that callers build, unless they are non-exhaustive.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
CRATES = ["onceward", "onceward-bridge", "onceward-client", "onceward-sandbox", "onceward-wal", "onceward-wire", "kernel-clock"]
# rustdoc names a foreign item by the module that defines it, which is often private.
PUBLIC_NAMES = [
    (r"^(core|alloc)::", "std::"),
    (r"^serde_core::", "serde::"),
    (r"^std::(collections|ops|io|net|iter|str|num|cmp|hash|fmt)::.*::(\w+)$", r"std::\1::\2"),
    (r"^std::sync::poison::.*::(\w+)$", r"std::sync::\1"),
    (r"^std::os::unix::net::\w+::", "std::os::unix::net::"),
    (r"^std::os::fd::\w+::", "std::os::fd::"),
    (r"^rusqlite::types::\w+::", "rusqlite::types::"),
    (r"^(rusqlite|crossbeam_channel|serde_json)::(?!types|value::Raw).*::(\w+)$", r"\1::\2"),
    (r"^serde_json::RawValue$", "serde_json::value::RawValue"),
    (r"^jiff::(tz|civil)::\w+::", r"jiff::\1::"),
    (r"^jiff::(timestamp|zoned)::", "jiff::"),
    (r"^rustls::client::\w+::", "rustls::"),
    (r"^clap_builder::derive::", "clap::"),
    (r"^(percent_encoding|onceward_wire)::\w+::", r"\1::"),
    (r"^rustix::backend::.*::Errno$", "rustix::io::Errno"),
    (r"^onceward::(config|settings)::\w+::", "onceward::config::"),
    (r"^onceward::(store::)?outbox::postgres::server::", "onceward::outbox::postgres::"),
    (r"^tokio_postgres::(client|row|error)::", "tokio_postgres::"),
]
# Our functions take these structs, but callers get them from other functions of ours, so they may gain fields.
PRODUCED = re.compile(r"onceward::(config::\w*Settings|inbox::(Record|SourceState)|operator::change::Changed)$")
UNPINNED_TRAITS = {"Freeze", "Unpin", "UnsafeUnpin", "UnwindSafe", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Drop"}


class UnnameableError(Exception):
    """A type has no public path, so no caller can have written it."""


def tagged(value):
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


class Crate:
    def __init__(self, document):
        self.index, self.summaries = document["index"], document["paths"]
        self.paths, self.foreign_paths = {}, []
        self.self_type, self.elided = None, "'_"
        root = self.item(document["root"])
        self.walk(root, root["name"])
        self.inputs = self.find_inputs()

    def item(self, item_id):
        return self.index.get(str(item_id))

    def walk(self, module, prefix):
        for child in map(self.item, module["inner"]["module"]["items"]):
            use = child["inner"].get("use")
            target = self.item(use["id"]) if use else child
            if use and use["is_glob"]:
                self.walk(target, prefix)
                continue
            path = f"{prefix}::{(use or child)['name']}"
            if target is None:
                self.foreign_paths.append(path)
            elif child["visibility"] == "public":
                self.paths.setdefault(target["id"], []).append(path)
                if "module" in target["inner"]:
                    self.walk(target, path)

    def find_inputs(self):
        """The types that callers build: parameters, requests, the fields of variants, and whatever nothing produces."""

        def ids(value):
            return {int(found) for found in re.findall(r'"id": (\d+)', json.dumps(value))}

        def all_of(kind):
            return [item["inner"][kind] for item in self.index.values() if kind in item["inner"]]

        signatures = [function["sig"] for function in all_of("function")]
        passed = ids([signature["inputs"] for signature in signatures])
        passed |= ids([one["for"] for one in all_of("impl") if one["trait"] and one["trait"]["path"].endswith("Request")])
        for enum in (item["inner"]["enum"] for item in map(self.item, passed) if item and "enum" in item["inner"]):
            kinds = [self.item(variant)["inner"]["variant"]["kind"] for variant in enum["variants"]]
            passed = passed | ids([self.item(one)["inner"] for kind in kinds if "tuple" in kind for one in kind["tuple"]])
        # `clone` names its own type, but produces nothing new.
        outputs = [item["inner"]["function"]["sig"]["output"] for item in self.index.values()
                   if "function" in item["inner"] and item["name"] not in ("clone", "default")]
        return passed | (set(self.paths) - ids([outputs, all_of("struct_field"), all_of("assoc_type")]))

    def name(self, item_id):
        if item_id in self.paths:
            return min(self.paths[item_id], key=lambda path: (path.count(":"), path))
        if self.item(item_id) or self.summaries[str(item_id)]["crate_id"] == 0:
            raise UnnameableError
        name = "::".join(self.summaries[str(item_id)]["path"])
        for private, public in PUBLIC_NAMES:
            name = re.sub(private, public, name)
        return re.sub(r"^std::\w+::(Option|Result|String|Vec|Box|Clone|Copy|Default|Send|Sync|Eq|PartialEq|From|Into)$",
                      lambda found: found[0] if found[0].startswith(("std::io", "std::fmt")) else found[1], name)

    def path(self, path):
        name = self.name(path["id"])
        if not path["args"]:
            return name
        kind, args = tagged(path["args"])
        if kind == "parenthesized":
            output = f" -> {self.type(args['output'])}" if args["output"] else ""
            return f"{name}({', '.join(map(self.type, args['inputs']))}){output}"
        parts = [self.lifetime(arg["lifetime"]) if "lifetime" in arg else self.type(arg["type"]) for arg in args["args"]]
        parts += [f"{one['name']} = {self.type(one['binding']['equality']['type'])}" for one in args["constraints"]]
        return f"{name}<{', '.join(parts)}>" if parts else name

    def lifetime(self, name):
        return self.elided if name in (None, "'_") else name

    def bounds(self, bounds):
        def bound(kind, one):
            if kind == "outlives":
                return self.lifetime(one)
            return ("?" if one["modifier"] == "maybe" else "") + self.path(one["trait"])

        return " + ".join(bound(*tagged(one)) for one in bounds if "use" not in one)

    def type(self, value):
        kind, inner = tagged(value)
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic":
                return self.self_type if inner == "Self" else inner
            case "primitive":
                return "!" if inner == "never" else inner
            case "tuple":
                return "(" + "".join(f"{self.type(one)}, " for one in inner).rstrip() + ")"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                parts = [self.path(one["trait"]) for one in inner["traits"]] + [inner["lifetime"]]
                return f"(dyn {' + '.join(filter(None, parts))})"
            case "borrowed_ref":
                lifetime = self.lifetime(inner["lifetime"]).replace("'_", "")
                words = " ".join(filter(None, [lifetime, "mut" * inner["is_mutable"], self.type(inner["type"])]))
                return f"&{words}"
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}"
            case "function_pointer":
                output = f" -> {self.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
                return f"fn({', '.join(self.type(one) for _, one in inner['sig']['inputs'])}){output}"
        raise SystemExit(f"unsupported kind of type: {kind}")

    def generics(self, *lists):
        """The parameters and the where clause."""
        lifetimes, types, clauses = [], [], []
        for generics in lists:
            for parameter in generics["params"]:
                kind, inner = tagged(parameter["kind"])
                if kind == "lifetime":
                    lifetimes.append(parameter["name"])
                elif not inner["is_synthetic"]:
                    types.append(f"{parameter['name']}: {self.bounds(inner['bounds'])}".removesuffix(": "))
            for predicate in (one["bound_predicate"] for one in generics["where_predicates"]):
                clauses.append(f"{self.type(predicate['type'])}: {self.bounds(predicate['bounds'])}")
        return lifetimes + types, f" where {', '.join(clauses)}" if clauses else ""

    def call(self, callee, function, *outer):
        """A function with the same signature that calls the original."""
        parameters, clause = self.generics(*outer, function["generics"])
        inputs, arguments = [], []
        for at, (name, value) in enumerate(function["sig"]["inputs"]):
            borrows_self = name == "self" and "borrowed_ref" in value and not value["borrowed_ref"]["lifetime"]
            try:
                text = self.type(value)
            except UnnameableError:
                arguments.append("any()")
                continue
            inputs.append(f"a{at}: " + (text.replace("&", "&'s ", 1) if borrows_self else text))
            arguments.append(f"a{at}")
        if inputs and inputs[0].startswith("a0: &'s "):
            parameters, self.elided = ["'s", *parameters], "'s"
        body = f"{callee}({', '.join(arguments)})" + (".await" if function["header"]["is_async"] else "")
        try:
            output = f" -> {self.type(function['sig']['output'])}" if function["sig"]["output"] else ""
        except UnnameableError:
            output, body = "", f"let _ = {body};"
        self.elided = "'_"
        keyword = "const " * function["header"]["is_const"] + "async " * function["header"]["is_async"]
        head = f"{keyword}fn f<{', '.join(parameters)}>".removesuffix("<>")
        return f"pin! {{ {head}({', '.join(inputs)}){output}{clause} {{ {body} }} }}"

    def declaration(self, member):
        """A member of a trait, as an implementation writes it."""
        kind, inner = tagged(member["inner"])
        if kind == "assoc_type":
            return f"type {member['name']} = ();"
        if kind == "assoc_const":
            return f"const {member['name']}: {self.type(inner['type'])} = any();"
        parameters, clause = self.generics(inner["generics"])
        inputs = [f"{'self' if name == 'self' else '_'}: {self.type(value)}" for name, value in inner["sig"]["inputs"]]
        output = f" -> {self.type(inner['sig']['output'])}" if inner["sig"]["output"] else ""
        head = f"fn {member['name']}<{', '.join(parameters)}>".removesuffix("<>")
        return f"{head}({', '.join(inputs)}){output}{clause} {{ any() }}"

    def trait(self, name, trait):
        self.self_type = "Self"
        if "std::io::" in self.bounds(trait["bounds"]):
            # `implement!` cannot derive these supertraits.
            self.self_type = "T"
            for member in map(self.item, trait["items"]):
                yield self.call(f"T::{member['name']}", member["inner"]["function"]).replace("fn f<'s", f"fn f<'s, T: {name}")
            return
        members = [self.item(member) for member in trait["items"]]
        required = [one for one in members if not any(tagged(one["inner"])[1].get(key) for key in ("has_body", "value"))]
        declarations = {}
        for member in members:
            with contextlib.suppress(UnnameableError):
                declarations[member["id"]] = self.declaration(member)
        for chosen in (required, members):
            yield f"implement! {{ {name} {{ {' '.join(declarations.get(one['id'], '') for one in chosen)} }} }}"

    def typed(self, field, expression):
        try:
            return f"is::<{self.type(field['inner']['struct_field'])}>({expression});"
        except UnnameableError:
            return f"let _ = {expression};"

    def structure(self, name, item, head):
        kind, shape = tagged(item["inner"]["struct"]["kind"])
        ids = shape["fields"] if kind == "plain" else shape or []
        fields = [self.item(one) for one in ids if one is not None]
        for field in fields:
            yield f"pin! {{ {head} {{ {self.typed(field, '&it.' + field['name'])} }} }}"
        is_open = not shape["has_stripped_fields"] if kind == "plain" else None not in ids
        if is_open and item["id"] in self.inputs and "non_exhaustive" not in item["attrs"] and not PRODUCED.match(name):
            names = ", ".join(f"{field['name']}: _" for field in fields)
            yield f"pin! {{ {head} {{ let {name} {{ {names} }} = it; }} }}"

    def enumeration(self, name, item, head):
        arms = []
        for variant in map(self.item, item["inner"]["enum"]["variants"]):
            kind, shape = tagged(variant["inner"]["variant"]["kind"])
            fields = [self.item(one) for one in (shape["fields"] if kind == "struct" else shape or [])]
            names = [f"{field['name']}: f{at}" for at, field in enumerate(fields)]
            rest = [".."] * ("non_exhaustive" in variant["attrs"])
            checks = " ".join(self.typed(field, f"f{at}") for at, field in enumerate(fields))
            arms.append(f"Enum::{variant['name']} {{ {', '.join(names + rest)} }} => {{ {checks} }}".replace("{  }", "{}"))
        arms += ["_ => {}"] * ("non_exhaustive" in item["attrs"])
        yield f"pin! {{ {head} {{ use {name} as Enum; match it {{ {' '.join(arms)} }} }} }}"

    def implementations(self, name, inner):
        traits = []
        for block in (self.item(one)["inner"]["impl"] for one in inner["impls"]):
            if block["blanket_impl"] or block["is_negative"]:
                continue
            try:
                self.self_type = self.type(block["for"])
                if not block["trait"]:
                    yield from self.members(name, block)
                elif block["trait"]["path"].split("::")[-1] in UNPINNED_TRAITS:
                    continue
                elif self.self_type.split("<")[0] == name and not self.generics_are_types(inner, block):
                    traits.append(self.trait_bound(block))
            except UnnameableError:
                continue
        if traits:
            lifetimes = ", ".join("'static" for _ in inner["generics"]["params"])
            bounds = " + ".join(sorted(traits)).replace("Deserialize<'de>", "DeserializeOwned")
            bounds = re.sub(r"'\w+", "'static", bounds).replace("<&", "<&'static ").replace("'static 'static", "'static")
            yield f"implements! {{ {f'{name}<{lifetimes}>'.removesuffix('<>')}: {bounds} }}"

    @staticmethod
    def generics_are_types(*owners):
        return any("type" in parameter["kind"] for owner in owners for parameter in owner["generics"]["params"])

    def trait_bound(self, block):
        bound = self.path(block["trait"])
        for member in filter(None, map(self.item, block["items"])):
            if "assoc_type" in member["inner"] and "<" not in bound:
                bound += f"<{member['name']} = {self.type(member['inner']['assoc_type']['type'])}>"
        return bound

    def members(self, name, block):
        for member in map(self.item, block["items"]):
            kind, inner = tagged(member["inner"])
            if kind == "function":
                yield self.call(f"{name}::{member['name']}", inner, block["generics"])
            else:
                yield self.constant(f"{name}::{member['name']}", inner)

    def constant(self, name, inner):
        return f"pin! {{ fn f() {{ is::<{self.type(inner['type'])}>(&{name}); }} }}"

    def pins(self):
        for path in sorted(self.foreign_paths + [path for paths in self.paths.values() for path in paths]):
            yield f"use {path} as _;"
        for item in sorted(map(self.item, self.paths), key=lambda item: self.name(item["id"])):
            name, (kind, inner) = self.name(item["id"]), tagged(item["inner"])
            if kind == "function":
                yield self.call(name, inner)
            elif kind in ("constant", "static"):
                yield self.constant(name, inner)
            elif kind == "trait":
                yield from self.trait(name, inner)
            elif kind in ("struct", "enum"):
                parameters, _ = self.generics(inner["generics"])
                self.self_type = f"{name}<{', '.join(one.split(':')[0] for one in parameters)}>".removesuffix("<>")
                head = f"fn f<{', '.join(parameters)}>".removesuffix("<>") + f"(it: &{self.self_type})"
                yield from (self.structure if kind == "struct" else self.enumeration)(name, item, head)
                yield from self.implementations(name, inner)


def pins_of(source, target):
    """The pins of each of our libraries in that source tree."""
    manifests = [source / "Cargo.toml", *source.glob("crates/*/Cargo.toml")]
    libraries = {re.search(r'name = "(.*)"', path.read_text())[1] for path in manifests if (path.parent / "src/lib.rs").exists()}
    crates = [crate for crate in CRATES if crate in libraries]
    # Cargo gives a test these variables, and build scripts that read them would run again.
    environment = {name: value for name, value in os.environ.items() if not re.match("CARGO_(PKG|MANIFEST)_|OUT_DIR$", name)}
    # Cargo does not track the JSON files. A new flag for each run keeps it from taking those of another commit for fresh.
    flags = f"-Z unstable-options --output-format json --document-hidden-items --cfg run_{time.time_ns()}"
    environment |= {"RUSTDOC": str(HERE / "unstable-rustdoc"), "RUSTDOCFLAGS": flags}
    packages = [f"--package={crate}" for crate in crates]
    command = ["cargo", "doc", "--quiet", "--locked", "--no-deps", "--lib", *packages, "--target-dir", target]
    subprocess.run(command, cwd=source, env=environment, check=True)
    documents = [json.loads((target / "doc" / f"{crate.replace('-', '_')}.json").read_text()) for crate in crates]
    return list(dict.fromkeys(line for document in documents for line in Crate(document).pins()))


def pins_of_commit(commit, target):
    with tempfile.TemporaryDirectory() as source:
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, capture_output=True)
        subprocess.run(["tar", "--extract", "--touch"], cwd=source, input=archive.stdout, check=True)
        return pins_of(Path(source), target)


def not_in(files, pins):
    known = {line for file in files for line in file.read_text().splitlines()}
    return [line for line in pins if line not in known]


def write(file, comment, pins):
    # Plain `cargo test` does not build the bridge, so its lines have a file of their own.
    bridge = HERE / "bridge.rs"
    of_bridge = not_in([bridge], [line for line in pins if "onceward_bridge" in line])
    bridge.write_text(bridge.read_text() + "".join(f"{line}\n" for line in of_bridge))

    others = [bridge, *(other for other in HERE.glob("release_*.rs") if other != file)]
    file.write_text("\n".join([f"// {comment}", *not_in(others, pins), ""]))


def main():
    target = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
    match sys.argv[1:]:
        case ["--check"]:
            if new := not_in(HERE.glob("*.rs"), pins_of(ROOT, target)):
                advice = "This API is public, but not listed. Make it pub(crate), or promise it with tests/repository/api/pin.py --accept:"
                raise SystemExit("\n".join([advice, *new]))
        case ["--accept"]:
            write(HERE / "unreleased.rs", "Written by pin.py --accept: public since the last release.", pins_of(ROOT, target))
        case [commit, name]:
            comment = f"Written by pin.py from commit {commit}. Never remove or change a line."
            write(HERE / f"{name}.rs", comment, pins_of_commit(commit, target))
        case _:
            raise SystemExit(__doc__)


if __name__ == "__main__":
    main()
