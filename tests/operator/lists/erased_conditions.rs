//! `erase` removes a customer's name from a list's conditions, and nothing else.

use super::{clinic, upload};

#[test]
fn only_a_whole_word_of_the_customers_text_is_erased() {
    let consenting = "Name,Phone,Consent\nReyes,010-2000-0001,yes\nBob,010-2000-0002,yes\n";
    let korean = "Name,Phone,Group\n홍길동,010-2000-0001,홍길동\nBob,010-2000-0002,Bob\n";

    for (sheet, condition, code) in [(consenting, "Consent=yes", 0), (korean, "Group=홍길동", 65)]
    {
        let world = clinic("");
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write(
            "onceward.toml",
            &settings.replace("Hello #{name}", "#{name}님"),
        );

        let first = upload(&world, sheet, &["--where", condition, "--yes"]);
        assert_eq!(first.code, 0, "{condition}: {}", first.text());
        world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);

        let update = upload(&world, sheet, &["--update", "--yes"]);
        assert_eq!(update.code, code, "{condition}: {}", update.text());
    }
}
