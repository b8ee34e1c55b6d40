//! A column that only may be about consent causes a warning, and stops nothing.

use super::{clinic, json, upload, wait_until_sent};

fn list(heading: &str, values: [&str; 2]) -> String {
    let [first, second] = values;
    format!("Name,Phone,{heading}\nA,010-2000-0001,{first}\nB,010-2000-0002,{second}\n")
}

#[test]
fn a_no_in_a_column_about_texts_is_named() {
    let world = clinic("");
    for (heading, values, flags, warns) in [
        ("SMS", ["수신", "수신거부"], &[][..], true),
        ("문자", ["받음", "수신 안 함"], &[], true),
        ("카톡", ["○", "×"], &[], true),
        ("TxtMsgOk", ["Yes", "No"], &[], true),
        ("TxtMsgOk", ["1", "0"], &[], true),
        ("Texting", ["Unknown", "Opted out"], &[], true),
        ("TxtMsgOk", ["Yes", "Unknown"], &[], false),
        (
            "SMS",
            ["수신거부", "거절"],
            &["--where=SMS!=수신거부"],
            true,
        ),
        ("수신거부", ["Y", "N"], &["--where=수신거부!=Y"], false),
        (
            "SMS",
            ["수신", "수신거부 (2026-03-02 본인이 전화로 요청함)"],
            &[],
            true,
        ),
        ("SMS", ["Fine", "No - call only"], &[], true),
        ("NoTxt", ["", "No"], &[], false),
        ("Insured", ["Yes", "No"], &[], false),
        ("SMS count", ["3", "0"], &[], false),
        ("Contact", ["Nora", "Noah"], &[], false),
        ("TxtMsgOk", ["Yes", "No"], &["--where=TxtMsgOk=Yes"], false),
        ("TxtMsgOk", ["Yes", "No"], &["--where=Name=A"], false),
        ("Txt", ["Yes", "No"], &["--ignore-column=Txt"], false),
    ] {
        let flags = [&["--dry-run", "--json"], flags].concat();
        let done = upload(&world, &list(heading, values), &flags);
        done.exited(0);

        let said = json(&done)["warnings"].to_string();
        assert_eq!(said.contains("CONSENT_COLUMN"), warns, "{heading}: {said}");
        if warns {
            assert!(said.contains(heading) && said.contains("row 3"), "{said}");
        }
    }
}

#[test]
fn a_job_with_such_a_column_warns_and_still_sends() {
    let world = clinic("");
    let _agent = world.start();
    world.write("list.csv", &list("TxtMsgOk", ["Yes", "No"]));

    let file = world.path("list.csv").display().to_string();
    let send = ["send", "--batch=b", "--text=Hi", "--yes"];
    let job = ["--job=j", "--overdue=15m", "--", "cat", &file];
    let said = world.exits(0, &[&send[..], &job].concat());

    assert!(said.contains("CONSENT_COLUMN"), "{said}");
    wait_until_sent(&world, 2);

    let preview = world.exits(0, &[&send[..3], &["--dry-run"], &job].concat());
    assert!(preview.contains("say no"), "{preview}");
}
