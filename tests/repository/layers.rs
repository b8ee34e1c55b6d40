//! Each module imports only from those before it. `src/lib.rs` declares the top-level modules in
//! that order.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use regex_lite::Regex;

/// The order of a module's children, where they have one.
const INNER_ORDERS: &[(&str, &[&str])] = &[
    ("store", &["db", "inbox", "outbox", "restore", "lock"]),
    ("engine", &["destination", "dispatcher", "worker", "relay"]),
    (
        "lists",
        &[
            "options", "row", "stored", "report", "plan", "overlaps", "preview", "apply",
            "requests",
        ],
    ),
    (
        "service",
        &[
            "last_backup",
            "last_start",
            "last_crash",
            "offsite",
            "loss",
            "unused",
            "problems",
            "alert",
            "event_webhook",
            "maintenance",
            "agent",
        ],
    ),
];

/// The floors of `store/inbox`, and the order within each.
const FLOORS: &[&[&str]] = &[
    &[
        "meta_keys",
        "history",
        "inspection",
        "sources",
        "identity",
        "record",
    ],
    &["rules"],
    &[
        "problems",
        "doubt",
        "queue",
        "holds",
        "results",
        "actions",
        "shared",
        "destinations",
        "opt_outs",
        "privacy",
        "lists",
        "jobs",
        "events",
        "logins",
    ],
    &["recovery", "queries"],
];

fn source_files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let files = paths.flat_map(|path| {
        if path.is_dir() {
            source_files(&path)
        } else {
            vec![path]
        }
    });
    files
        .filter(|file| file.extension().is_some_and(|extension| extension == "rs"))
        .collect()
}

/// Turns `a::{b, c::{d, e}}` into `a::b`, `a::c::d` and `a::c::e`.
fn expand_groups(code: &str) -> String {
    let innermost = Regex::new(r"((?:\w+::)+)\{([^{}]*)\}").unwrap();
    let mut code = code.to_owned();
    while innermost.is_match(&code) {
        let expanded = innermost.replace_all(&code, |group: &regex_lite::Captures| {
            group[2]
                .split(',')
                .map(|item| format!("{}{}", &group[1], item.trim()))
                .collect::<Vec<_>>()
                .join(",")
        });
        code = expanded.into_owned();
    }
    code
}

/// Every path in a module's code that starts with `crate` or `super`, made absolute. Unit tests may
/// import anything.
fn imports(module: &[&str], code: &str) -> Vec<Vec<String>> {
    let code = without_tests(code);
    let code = expand_groups(&Regex::new(r"(?m)^\s*//.*").unwrap().replace_all(&code, ""));
    let path = Regex::new(r"\b(crate|super)(::(\w+|\*))+").unwrap();
    let absolute = |found: &str| {
        let mut path: Vec<String> = module.iter().map(|name| name.to_string()).collect();
        for segment in found.split("::") {
            match segment {
                "crate" => path.clear(),
                "super" => drop(path.pop()),
                name => path.push(name.to_owned()),
            }
        }
        path
    };
    path.find_iter(&code)
        .map(|found| absolute(found.as_str()))
        .collect()
}

/// The imports that point to a later module, or that avoid the order through a re-export in
/// `lib.rs`.
fn violations(order: &[&str], module: &[&str], code: &str) -> Vec<String> {
    let rank = |order: &[&str], name: &str| order.iter().position(|known| *known == name);
    let is_allowed = |order: &[&str], from: &str, to: &str| {
        rank(order, to).is_some_and(|to| rank(order, from).is_some_and(|from| to <= from))
    };
    let inner_order = INNER_ORDERS
        .iter()
        .find(|(parent, _)| *parent == module[0])
        .map(|(_, order)| order);
    let is_violation = |path: &Vec<String>| match (inner_order, module.get(1), path.get(1)) {
        (Some(inner), Some(from), Some(to)) if path[0] == module[0] => !is_allowed(inner, from, to),
        // An import of the whole parent would reach its later children.
        (Some(_), Some(_), None) if path[0] == module[0] => true,
        _ => !is_allowed(order, module[0], &path[0]),
    };
    imports(module, code)
        .into_iter()
        .filter(is_violation)
        .map(|path| path.join("::"))
        .collect()
}

#[test]
fn each_module_imports_only_from_those_before_it() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let root = fs::read_to_string(src.join("lib.rs")).unwrap();
    let declaration = Regex::new(r"(?m)^(?:pub )?mod (\w+);").unwrap();
    let order: Vec<&str> = declaration
        .captures_iter(&root)
        .map(|found| found.get(1).unwrap().as_str())
        .collect();
    assert_eq!(
        (order.first(), order.last()),
        (Some(&"base"), Some(&"internal"))
    );

    let mut found = Vec::new();
    for file in source_files(&src) {
        let name = file
            .strip_prefix(&src)
            .unwrap()
            .with_extension("")
            .display()
            .to_string();
        if ["lib", "main"].contains(&name.as_str()) || name.ends_with("tests") {
            continue;
        }
        let module: Vec<&str> = name
            .split('/')
            .filter(|segment| *segment != "mod")
            .collect();
        let code = fs::read_to_string(&file).unwrap();
        assert!(
            !code.contains("#[path") && !code.contains("crate as "),
            "{name} hides where a module belongs"
        );
        found.extend(
            violations(&order, &module, &code)
                .iter()
                .map(|path| format!("{name} imports {path}")),
        );
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// The files in the folders of `store/inbox`, each with its module's path and its code.
fn inbox_files() -> Vec<(Vec<String>, String)> {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut files = Vec::new();
    for file in source_files(&src.join("store/inbox")) {
        let name = file.strip_prefix(&src).unwrap().with_extension("");
        let mut module = Vec::from_iter(name.iter().map(|part| part.display().to_string()));
        module.retain(|part| part != "mod");
        if module.len() > 2 && !name.ends_with("tests") {
            let code = fs::read_to_string(&file).unwrap();
            let code = code.replace("pub(in crate::store::inbox)", "pub");
            let code = code.replace(",\n};", "};");
            files.push((module, without_tests_and_comments(&code)));
        }
    }
    files
}

#[test]
fn each_folder_of_the_inbox_imports_only_from_those_before_it() {
    let order = FLOORS.concat();
    let rank = |name: &str| order.iter().position(|known| *known == name);

    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/store/inbox/mod.rs");
    let root = expand_groups(&fs::read_to_string(root).unwrap());
    let export = Regex::new(r"\bself::(\w+)::(?:\w+::)*(\w+)").unwrap();
    let mut homes = BTreeMap::new();
    for found in export.captures_iter(&root) {
        homes.insert(found[2].to_owned(), found[1].to_owned());
    }
    assert_eq!(homes["Record"], "record");

    let mut found = Vec::new();
    for (module, code) in inbox_files() {
        let own = rank(&module[2]).unwrap_or_else(|| panic!("{module:?} has no floor"));
        let module = Vec::from_iter(module.iter().map(String::as_str));
        for path in imports(&module, &code) {
            let name = match &path[..] {
                [_, inbox] if inbox == "inbox" => "queries", // the whole parent reaches the last
                [_, inbox, name] if inbox == "inbox" => homes.get(name).unwrap_or(name),
                [_, inbox, name, ..] if inbox == "inbox" && rank(name).is_some() => name,
                [_, inbox, name, ..] if inbox == "inbox" => homes.get(name).unwrap_or(name),
                _ => continue,
            };
            if rank(name) > Some(own) {
                found.push(format!("{} imports {}", module.join("/"), path.join("::")));
            }
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// A method needs no import, so the order of the imports does not cover it.
#[test]
fn no_floor_of_the_inbox_calls_a_method_of_a_higher_one() {
    let floor = |module: &[String]| FLOORS.iter().position(|all| all.contains(&&*module[2]));
    let block = Regex::new(r"(?ms)^impl (Turn<'_>|Record) \{.*?^\}").unwrap();
    let function = Regex::new(r"\bfn (\w+)").unwrap();
    let call = Regex::new(r"\b(?:self|turn|record)\s*\.(\w+)\(").unwrap();

    let files = inbox_files();
    let mut lowest = BTreeMap::new();
    for (module, code) in &files {
        for block in block.find_iter(code) {
            for found in function.captures_iter(block.as_str()) {
                let known = lowest.entry(found[1].to_owned()).or_insert(floor(module));
                *known = floor(module).min(*known);
            }
        }
    }
    assert_eq!(lowest["claim"], Some(2));

    let mut found = Vec::new();
    for (module, code) in &files {
        for call in call.captures_iter(code) {
            let is_own = code.contains(&format!("fn {}", &call[1]));
            if !is_own && lowest.get(&call[1]) > Some(&floor(module)) {
                found.push(format!("{} calls {}", module.join("/"), &call[1]));
            }
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn the_rules_of_the_inbox_only_read() {
    let write = Regex::new(r"\bTurn\b|\.execute(_batch)?\(|\b(set|remove)_meta\b").unwrap();

    let mut rules = inbox_files();
    rules.retain(|(module, _)| module[2] == "rules");
    assert!(rules.len() > 10);
    for (module, code) in rules {
        assert!(!write.is_match(&code), "{}", module.join("/"));
    }
}

/// Lists are a feature at the edge. Beside their own front ends, modules get only these items.
const USERS_OF_LISTS: &[(&str, &[&str])] = &[
    ("lists/", &["*"]),
    ("cli/lists", &["*"]),
    ("cli/job/", &["*"]),
    ("web/api/batches", &["*"]),
    ("web/page/lists/", &["*"]),
    ("jobs/list", &["*"]),
    ("", &["BatchName"]),
    ("cli/import", &["explain"]),
    (
        "web/ask",
        &[
            "ListBatches",
            "PreviewList",
            "PreviewOrAsk",
            "SendList",
            "ShowBatch",
        ],
    ),
    ("web/page/words", &["DEFAULT_KIND", "SingleMessage"]),
    ("usage", &["ShowBatch"]),
    ("erase/", &["erase_sheet_rows", "erased_conditions"]),
    ("recovery/moving", &["witness"]),
    ("recovery/adopt/", &["witness", "with_two_secrets"]),
];

#[test]
fn only_their_front_ends_and_named_callers_import_lists() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut found = Vec::new();
    for file in source_files(&src) {
        let name = file
            .strip_prefix(&src)
            .unwrap()
            .with_extension("")
            .display()
            .to_string();
        let module: Vec<&str> = name
            .split('/')
            .filter(|segment| *segment != "mod")
            .collect();
        for path in imports(&module, &fs::read_to_string(&file).unwrap()) {
            if path[0] == "lists" {
                found.push((name.clone(), path.get(1).cloned().unwrap_or_default()));
            }
        }
    }
    assert!(found.contains(&("cli/filter".into(), "BatchName".into())));

    found.retain(|(name, item)| {
        !USERS_OF_LISTS.iter().any(|(user, items)| {
            name.starts_with(user) && (items.contains(&"*") || items.contains(&item.as_str()))
        })
    });
    assert_eq!(found, []);
}

#[test]
fn only_its_own_folder_has_methods_of_a_lists_plan() {
    let lists = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/lists");
    let methods = Regex::new(r"\bimpl(<[^>]*>)? ([\w:]*::)?Plan\b").unwrap();

    let mut found = source_files(&lists);
    found.retain(|file| methods.is_match(&fs::read_to_string(file).unwrap()));
    assert!(found.contains(&lists.join("plan/mod.rs")));

    found.retain(|file| !file.starts_with(lists.join("plan")));
    assert!(found.is_empty(), "{found:?}");
}

#[test]
fn an_upward_import_is_found_however_it_is_written() {
    let check = |code| {
        violations(
            &["base", "store", "engine"],
            &["store", "inbox", "claim"],
            code,
        )
    };
    assert_eq!(
        check("use crate::base::clock; use super::Turn; use crate::store::db;"),
        [""; 0]
    );
    assert_eq!(check("use crate::engine::relay;"), ["engine::relay"]);
    assert_eq!(
        check("use crate::{\n base::{clock, disk},\n engine::{relay::Relay}};"),
        ["engine::relay::Relay"]
    );
    assert_eq!(
        check("fn f() { super::super::super::engine::run() }"),
        ["engine::run"]
    );
    assert_eq!(
        check("use super::super::outbox::Outbox;"),
        ["store::outbox::Outbox"]
    );
    assert_eq!(
        check("use crate::store; fn f() { store::outbox::open() }"),
        ["store"]
    );
    assert_eq!(check("use crate::relay::Relay;"), ["relay::Relay"]);
    assert_eq!(
        check("#[cfg(test)]\nmod tests {\n}\nuse crate::engine;"),
        ["engine"]
    );
}

#[test]
fn only_the_store_has_sql() {
    let statement = r#""[\\\s]*(SELECT|INSERT|REPLACE|UPDATE|DELETE FROM|WITH|CREATE|ALTER|DROP|PRAGMA|ATTACH)\s"#;
    let call = r"\.(execute|execute_batch|query_row|query_map|prepare_cached|pragma\w*)\(";
    let sql = Regex::new(&format!("{statement}|{call}")).unwrap();

    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut found = Vec::from_iter(source_files(&src));
    found.retain(|file| {
        !file.ends_with("tests.rs")
            && sql.is_match(&without_tests(&fs::read_to_string(file).unwrap()))
    });
    assert!(found.contains(&src.join("store/restore/rules.rs")));

    found.retain(|file| !file.starts_with(src.join("store")));
    assert!(found.is_empty(), "{found:?}");
}

/// Each way to create a `Sending` or a `NotSentProof` outside tests, and the only file that may use
/// it. The promise rests on these files. `for_tests` is for nobody.
const CREATORS_OF_PROOFS: &[(&str, &str)] = &[
    ("src/adapters/mod.rs", "NotSentProof::vendor_only"),
    ("src/engine/dispatcher/turn.rs", "Sending::committed"),
    (
        "src/engine/worker/mod.rs",
        "NotSentProof::before_the_request",
    ),
    ("src/net/client/mod.rs", "NotSentProof::vendor_only"),
];

/// The file that defines both types, and so can fill their private fields.
const HOME_OF_PROOFS: &str = "src/model/message.rs";

fn without_tests_and_comments(code: &str) -> String {
    let comment = Regex::new(r"(?m)^\s*//.*").unwrap();
    comment.replace_all(&without_tests(code), "").into_owned()
}

/// Whatever could create a proof: an associated function or a struct literal, and an alias or an
/// `impl`, which would hide those behind another name.
fn creations(code: &str) -> BTreeSet<String> {
    let proof = r"\b(Sending|NotSentProof)\b";
    let ways = [
        format!(r"{proof}>?::\w+"),
        format!(r"{proof}\s*\{{\s*(\w+\s*(:[^:]|,)|\.\.)"),
        format!(r"{proof} as \w+"),
        format!(r"\btype \w+[^=;]*=\s*[\w:]*{proof}"),
        format!(r"\bimpl\b([^{{;]* for)? [\w:]*{proof}"),
    ];

    let code = without_tests_and_comments(code);
    let way = Regex::new(&ways.join("|")).unwrap();
    way.find_iter(&code)
        .map(|found| found.as_str().to_owned())
        .collect()
}

#[test]
fn only_the_named_files_create_a_sending_or_a_not_sent_proof() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));

    let mut found = BTreeSet::new();
    for file in ["src", "crates"]
        .iter()
        .flat_map(|folder| source_files(&root.join(folder)))
    {
        let name = file.strip_prefix(root).unwrap().display().to_string();
        if name == HOME_OF_PROOFS || name.ends_with("/tests.rs") || name.contains("/tests/") {
            continue;
        }
        for way in creations(&fs::read_to_string(&file).unwrap()) {
            found.insert((name.clone(), way));
        }
    }

    let allowed = CREATORS_OF_PROOFS
        .iter()
        .map(|(file, way)| (file.to_string(), way.to_string()));
    assert_eq!(found, allowed.collect());
}

/// The functions in which a proof is built, by a struct literal or through another function.
fn constructors(code: &str) -> Vec<String> {
    let code = without_tests_and_comments(code);
    let item =
        Regex::new(r"(?ms)^(impl|fn|const|static|pub[^ ]* (fn|const|static))\b.*?^\}").unwrap();
    let own_impl = Regex::new(r"^impl.* (Sending|NotSentProof) \{").unwrap();
    let function = Regex::new(r"\bfn ").unwrap();
    let by_self = Regex::new(r"\bSelf(::| \{)").unwrap();

    let mut names = Vec::new();
    for item in item.find_iter(&code) {
        let is_own = own_impl.is_match(item.as_str());
        for body in function.split(item.as_str()).skip(1) {
            if is_own && by_self.is_match(body) || !creations(body).is_empty() {
                names.push(body.split(['(', '<']).next().unwrap().to_owned());
            }
        }
    }
    names
}

#[test]
fn the_proofs_have_no_further_constructor() {
    let home = Path::new(env!("CARGO_MANIFEST_DIR")).join(HOME_OF_PROOFS);
    let code = fs::read_to_string(home).unwrap();
    let known = [
        "vendor_only",
        "for_tests",
        "before_the_request",
        "committed",
        "for_tests",
    ];
    assert_eq!(constructors(&code), known);

    let derived = r"derive\(.*(Default|Deserialize).*\n(#.*\n)*pub struct (Sending|NotSentProof) ";
    assert!(!Regex::new(derived).unwrap().is_match(&code));

    for added in [
        "impl Default for NotSentProof {\n    fn new_way() -> Self {\n        Self { _private: () }\n    }\n}",
        "impl Outcome {\n    fn new_way() -> Self {\n        retry(NotSentProof { _private: () })\n    }\n}",
        "pub(crate) fn new_way() -> Sending {\n    Sending::for_tests(id())\n}",
    ] {
        assert_eq!(constructors(added), ["new_way"], "{added}");
    }
}

#[test]
fn the_creation_of_a_proof_is_found_however_it_is_written() {
    for code in [
        "let sending = Sending::committed(id, report);",
        "let sending = message::Sending::for_tests(id);",
        "proof.unwrap_or_else(NotSentProof::for_tests)",
        "<NotSentProof>::vendor_only()",
        "NotSentProof { _private: () }",
        "Sending {\n    message_id,\n    report: None,\n}",
        "Sending { ..other }",
        "use crate::model::message::{Outcome, NotSentProof as Proof};",
        "type Permit = message::Sending;",
        "impl Sending { fn again() -> Self { Self::for_tests(id) } }",
        "impl Default for NotSentProof {}",
        "#[cfg(test)]\nmod tests {\n}\nfn f() { NotSentProof::for_tests() }",
    ] {
        assert_eq!(creations(code).len(), 1, "{code}");
    }

    for code in [
        "fn send(sending: &Sending, proof: NotSentProof) {}",
        "if status == Status::Sending { count += 1 }",
        "/// See [`Sending::finish`].",
        "#[cfg(test)]\nmod tests {\n    fn f() { NotSentProof::for_tests() }\n}",
    ] {
        assert!(creations(code).is_empty(), "{code}");
    }
}

fn without_tests(code: &str) -> String {
    Regex::new(r"(?ms)^#\[cfg\(test\)\]\nmod \w+ \{.*?^\}")
        .unwrap()
        .replace_all(code, "")
        .into_owned()
}
