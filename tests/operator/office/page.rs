//! Uploads to the page, encoded by curl.

use super::{run, unknown};
use crate::support::{World, programs};

fn curl(world: &World, path: &str, fields: &[String]) -> String {
    let mut curl = programs::command(programs::find("curl"));
    curl.current_dir(world.path("")).args([
        "-sS",
        "--noproxy",
        "*",
        "--unix-socket",
        "socket",
        "-b",
        "jar",
        "-c",
        "jar",
        "-H",
        "Accept-Language: ko",
    ]);
    curl.args(fields.iter().flat_map(|field| ["-F", field]))
        .arg(format!("http://localhost{path}"));
    String::from_utf8(curl.output().unwrap().stdout).unwrap()
}

/// Posts the hidden fields of a page, and more.
fn submit(world: &World, path: &str, html: &str, more: &[&str]) -> String {
    let hidden = html.split("type=\"hidden\" name=\"").skip(1).map(|input| {
        let parts: Vec<_> = input.splitn(4, '"').collect();
        world.write(parts[0], parts[2]);
        format!("{0}=<{0}", parts[0])
    });
    curl(
        world,
        path,
        &Vec::from_iter(hidden.chain(more.iter().map(ToString::to_string))),
    )
}

#[test]
#[ignore = "needs curl"]
fn an_uploaded_file_is_previewed_and_applied_only_after_confirmation() {
    let world = World::new();
    world.set_time_of_day(12);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[listen]", "[listen]\nhttp = '127.0.0.1:0'"),
    );
    unknown(&world, "a", "01055550000");
    let _agent = world.start();
    world.write(
        "large.csv",
        &format!(
            "refkey,result,text\now-a,delivered,\n{}",
            format!("x,y,{}\n", "z".repeat(5_000)).repeat(220)
        ),
    );
    assert!(
        submit(&world, "/reconcile", "", &["file=@large.csv"]).contains("exceeds"),
        "a stranger's upload is not read"
    );
    let link = run(&world, &["page"]);
    curl(&world, link[link.find("/login/").unwrap()..].trim(), &[]);
    let upload = |path, file| submit(&world, path, &curl(&world, path, &[]), &[file]);

    let untimed = "010-5555-0000,delivered\n".repeat(7);
    world.write("numbers.csv", &format!("phone,result\n{untimed}"));
    let proposal = upload("/reconcile", "file=@numbers.csv");
    for words in ["2행", "6행", "2개 더"] {
        assert!(proposal.contains(words), "{proposal}");
    }

    let elsewhen = "phone,sent at,result\n010-5555-0000,2020-01-01 09:00,delivered";
    world.write("elsewhen.csv", elsewhen);
    let warning = upload("/reconcile", "file=@elsewhen.csv");
    assert!(warning.contains("1건은 시각만 다릅니다"), "{warning}");
    assert!(!proposal.contains("시각만 다릅니다"), "{proposal}");

    let preview = upload("/reconcile", "file=@large.csv");
    assert_eq!(world.status("ow-a"), "ERROR");
    submit(&world, "/reconcile", &preview, &[]);
    assert_eq!(world.status("ow-a"), "SENT");
    assert!(
        ["/", "/report"]
            .iter()
            .all(|path| curl(&world, path, &[]).contains("발송 2건"))
    );

    std::fs::write(
        world.path("명단.csv"),
        encoding_rs::EUC_KR
            .encode("이름,전화번호\n김,1000000001\n이,010-12\n박,010-2222-3333")
            .0,
    )
    .unwrap();
    let is_listed = || curl(&world, "/opt-outs?number=010-0000-0001", &[]).contains("010****01");
    let preview = upload("/opt-outs/import", "file=@명단.csv");
    assert!(preview.contains("3행 B열") && !is_listed(), "{preview}");
    submit(&world, "/opt-outs/import", &preview, &[]);
    assert!(is_listed());
    world.ends(&world.insert("blocked"), "SKIPPED", 0);
}
