//! The page of a branch outside Korea that has no region yet.

use super::Page;

#[test]
fn an_opt_out_warns_of_the_region_and_a_preview_names_the_zone() {
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let settings = settings.replace("[agent]", "[agent]\ntimezone = 'America/Chicago'");
        let texts = "payload = 'neutral'\nbody = '[{{ text }}]'";
        world.write("onceward.toml", &(settings + texts));
    });
    let browser = page.log_in(&["--send-lists"]);

    let added = browser.post("/opt-outs/add", "number=312-555-0199").body;
    assert!(added.contains("1 opt-out added"), "{added}");
    assert_eq!(added.matches("is read as Korean").count(), 1, "{added}");

    let file = "file_name=a.csv&file_base64=UGhvbmUKMDEwLTIwMDAtMDAwMQo";
    let preview = browser
        .post("/send", &format!("{file}&batch=a&text=Hi&class=notice"))
        .body;
    assert!(
        preview.contains("<dd>America&#x2f;Chicago</dd>"),
        "{preview}"
    );
}
