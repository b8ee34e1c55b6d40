//! The page of a branch in another time zone.

use super::Page;

#[test]
fn a_preview_names_the_zone() {
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let settings = settings.replace(
            "[agent]",
            "[agent]\nregion = 'KR'\ntimezone = 'America/Chicago'",
        );
        let texts = "accepted = { status = [200] }\npayload = 'neutral'\nbody = '[{{ text }}]'";
        world.write("onceward.toml", &(settings + texts));
    });
    let browser = page.log_in(&["--send-lists"]);

    let file = "file_name=a.csv&file_base64=UGhvbmUKMDEwLTIwMDAtMDAwMQo";
    let preview = browser
        .post("/send", &format!("{file}&batch=a&text=Hi&class=notice"))
        .body;
    assert!(
        preview.contains("<dd>America&#x2f;Chicago</dd>"),
        "{preview}"
    );
}
