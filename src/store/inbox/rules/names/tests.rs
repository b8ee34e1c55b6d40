use super::*;

/// Simulates one start of the agent per entry. `a=Xs` is the destination `a` with the account `X`
/// and the sender `s`.
fn after_starts(starts: &[&str]) -> Names {
    let mut names = Names::default();
    let mut stored = Stored::new();
    for settings in starts {
        let parse = |text: &str| {
            let (name, profile) = text.split_once('=').expect("NAME=ACCOUNT");
            Configured {
                name: name.into(),
                account: profile[..1].into(),
                profile: profile.into(),
            }
        };
        let configured: Vec<Configured> = settings.split(' ').map(parse).collect();
        let changes = names.changes(&stored, &configured);
        names = names.after(&changes, &configured);
        stored.retain(|name, _| !changes.renames.contains_key(name));
        stored.extend(
            configured
                .into_iter()
                .map(|one| (one.name, Some(one.account))),
        );
    }
    names
}

#[test]
fn a_name_leads_to_its_destination_and_its_opt_outs_to_every_candidate() {
    // What the name `a` stands for in the end, and the other destinations that its opt-outs cover.
    for (case, starts, current, covered) in [
        ("unchanged", &["a=X b=X", "a=X b=X"][..], "a", ""),
        ("renamed", &["a=X", "b=X"], "b", "b"),
        ("renamed twice", &["a=X", "b=X", "c=X"], "c", "c"),
        ("renamed back", &["a=X", "b=X", "a=X"], "a", ""),
        (
            "renamed, with another sender",
            &["a=Xs b=Y", "c=Xt b=Y"],
            "c",
            "c",
        ),
        (
            "one of two on an account",
            &["a=X b=X", "c=X b=X"],
            "c",
            "c",
        ),
        (
            "both, with different senders",
            &["a=Xs b=Xt", "d=Xt c=Xs"],
            "c",
            "c",
        ),
        ("both, alike", &["a=X b=X", "c=X d=X"], "a", "c d"),
        ("swapped", &["a=X b=Y", "a=Y b=X"], "a", "b"),
        (
            "swapped on one account",
            &["a=Xs b=Xt", "a=Xt b=Xs"],
            "a",
            "b",
        ),
        ("another account", &["a=X b=X", "a=Y b=X"], "a", ""),
        (
            "renamed, with another account",
            &["a=X b=Y", "c=Z b=Y"],
            "a",
            "c",
        ),
        (
            "the new name came first",
            &["a=X", "a=X b=X", "b=X"],
            "a",
            "b",
        ),
        (
            "the new name came later",
            &["a=X b=Y", "b=Y", "b=Y c=X"],
            "c",
            "c",
        ),
        ("removed", &["a=X b=Y", "b=Y", "b=Y c=Z"], "a", ""),
        (
            "removed for a while",
            &["a=X b=X", "b=X", "a=X b=X"],
            "a",
            "",
        ),
    ] {
        let names = after_starts(starts);
        let mut scopes = vec![OptOut {
            destination: " A".into(),
            ..OptOut::default()
        }];
        names.extend_opt_outs(&mut scopes);
        let others: Vec<&str> = scopes[1..]
            .iter()
            .map(|scope| scope.destination.as_str())
            .filter(|name| *name != "a")
            .collect();
        assert_eq!(
            (names.current("a"), others.join(" ").as_str()),
            (current, covered),
            "{case}"
        );
    }
}
