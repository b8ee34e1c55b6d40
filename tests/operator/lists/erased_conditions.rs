//! `erase` removes a customer's name from a list's conditions, and nothing else.

use super::{clinic, upload};

#[test]
fn only_a_whole_word_of_the_customers_text_is_erased() {
    let sheet =
        "Name,Phone,Consent\nReyes,010-2000-0001,yes\n홍길동,010-2000-0002,yes\nBob,010-2000-0003,yes\n";
    for (condition, erased, code) in
        [("Consent=yes", "010-2000-0001", 0), ("Name=홍길동", "010-2000-0002", 65)]
    {
        let world = clinic("");
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &settings.replace("Hello #{name}", "#{name}님"));
        assert_eq!(upload(&world, sheet, &["--where", condition, "--yes"]).code, 0);
        world.exits(0, &["erase", "--to", erased, "--yes"]);

        let update = upload(&world, sheet, &["--update", "--yes"]);
        assert_eq!(update.code, code, "{condition}: {}", update.text());
    }
}
