//! A typed `\n` gets a warning in the preview of one message, and makes a row of a list invalid.

use super::Page;
use crate::support::World;

const NEUTRAL: &str = "accepted = { status = [200] }\npayload = 'neutral'\nbody = '[{{ text }}]'";
const WARNING: &str = "two characters";

#[test]
fn the_page_warns_in_both_languages() {
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &(settings + NEUTRAL));
    });

    for (language, warning) in [("en", WARNING), ("ko", "글자 그대로")] {
        let mut browser = page.log_in(&["--send-lists"]);
        browser.headers += &format!("Accept-Language: {language}\r\n");

        for (text, warns) in [("a%5Cnb", true), ("a%0Ab", false)] {
            let form = format!("form_id=1&number=01000000001&text={text}");
            let answer = browser.post("/compose", &form);
            assert_eq!(answer.status, 200, "{}", answer.body);
            assert_eq!(answer.body.contains(warning), warns, "{}", answer.body);
        }
    }
}

#[test]
fn check_and_a_dry_run_warn_of_a_template_in_single_quotes() {
    let dry_run = "enqueue --key 1 --kind K --to 01000000001 --template ready --dry-run";

    for (text, warns) in [(r"'a\nb'", true), (r#""a\nb""#, false)] {
        let world = World::with(&format!(
            "{NEUTRAL}\n[[template]]\nname = 'ready'\ntext = {text}"
        ));
        for command in ["check", dry_run] {
            let said = world.exits(0, &Vec::from_iter(command.split(' ')));
            assert_eq!(said.contains(WARNING), warns, "{said}");
        }
    }
}

#[test]
fn a_row_of_a_list_is_invalid_although_it_is_no_sample() {
    let world = World::with(&format!(
        "{NEUTRAL}\n[[template]]\nname = 'note'\ntext = '#{{Note}}'"
    ));
    let _agent = world.start();
    world.write(
        "list.csv",
        "Phone,Note\n010-0000-0001,the longest\n010-0000-0002,a\\nb\n",
    );

    let file = world.path("list.csv");
    let said = world.exits(
        65,
        &[
            "send",
            file.to_str().unwrap(),
            "--batch=b",
            "--template=note",
            "--dry-run",
        ],
    );
    assert!(
        said.contains(WARNING) && said.contains("Fix 1 row"),
        "{said}"
    );
}

#[test]
fn a_file_of_native_payloads_keeps_its_summary_on_standard_output() {
    let world = World::new();
    let line = r#"{"dedup_key": "1", "kind": "K", "recipient": "01000000001", "payload": {"msg": "a\\nb"}}"#;
    world.write("lines.jsonl", line);

    let file = world.path("lines.jsonl");
    let done = world.command(&["enqueue", "--dry-run", file.to_str().unwrap()]);
    done.exited(0);
    assert!(done.text().contains(WARNING), "{}", done.text());
    assert_eq!(done.out.lines().count(), 1, "{}", done.out);
}
