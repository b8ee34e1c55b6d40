//! Fills in and submits the page's forms over plain HTTP, as a browser without JavaScript does.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use regex_lite::Regex;

use crate::page::desk::text;
use crate::page::html::Browser;

#[derive(Clone)]
struct Control {
    name: String,
    value: String,
    /// The type of an `input`, or else its tag.
    kind: String,
    is_checked: bool,
}

#[derive(Clone)]
pub(super) struct Screen<'a> {
    browser: &'a Browser<'a>,
    pub(super) status: u16,
    pub(super) html: String,
    controls: Vec<Control>,
}

fn unescape(html: &str) -> String {
    let entities = [
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&quot;", "\""),
        ("&#x27;", "'"),
        ("&#x2f;", "/"),
        ("&amp;", "&"),
    ];
    entities
        .iter()
        .fold(html.to_owned(), |text, (from, to)| text.replace(from, to))
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    let (_, rest) = tag.split_once(&format!(" {name}=\""))?;
    Some(unescape(rest.split('"').next()?))
}

fn selected_option(options: &str) -> String {
    let all = options.split("<option").skip(1);
    let all = Vec::from_iter(all.filter_map(|one| one.split_once('>')));
    let selected = all.iter().find(|(tag, _)| tag.ends_with(" selected"));
    let (tag, rest) = selected.or(all.first()).expect("an option");
    attribute(tag, "value").unwrap_or_else(|| unescape(rest.split('<').next().unwrap()))
}

fn controls(html: &str) -> Vec<Control> {
    let pattern =
        r"(?s)<(input|button)([^>]*)>|<(select|textarea)([^>]*)>(.*?)</(?:select|textarea)>";
    let mut all = Vec::new();
    for found in Regex::new(pattern).unwrap().captures_iter(html) {
        let element = found.get(1).or(found.get(3)).unwrap().as_str();
        let tag = found.get(2).or(found.get(4)).unwrap().as_str();
        let Some(name) = attribute(tag, "name") else {
            continue;
        };

        let value = match element {
            "select" => selected_option(&found[5]),
            "textarea" => unescape(&found[5]),
            _ => attribute(tag, "value").unwrap_or_else(|| "on".to_owned()),
        };
        all.push(Control {
            name,
            value,
            kind: attribute(tag, "type").unwrap_or_else(|| element.to_owned()),
            is_checked: tag.contains(" checked"),
        });
    }
    all
}

impl<'a> Screen<'a> {
    pub(super) fn open(browser: &'a Browser<'a>, path: &str) -> Self {
        Self::of(browser, 200, browser.get(path))
    }

    fn of(browser: &'a Browser<'a>, status: u16, html: String) -> Self {
        assert!(html.contains("</main>"), "{status}: {html}");
        Self {
            browser,
            status,
            controls: controls(&html),
            html,
        }
    }

    /// Chooses a file, and continues.
    pub(super) fn with_file(mut self, name: &str, content: impl AsRef<[u8]>) -> Self {
        let carried = BASE64_URL_SAFE_NO_PAD.encode(content);
        for (name, value) in [("file_name", name.to_owned()), ("file_base64", carried)] {
            self.controls.push(Control {
                name: name.to_owned(),
                value,
                kind: "hidden".to_owned(),
                is_checked: false,
            });
        }
        self.next()
    }

    /// Writes into the first field with this name, or selects its option.
    #[track_caller]
    pub(super) fn set(mut self, name: &str, value: &str) -> Self {
        let is_field = |one: &&mut Control| one.name == name && one.kind != "checkbox";
        let found = self.controls.iter_mut().find(is_field);
        found.unwrap_or_else(|| panic!("no field {name}")).value = value.to_owned();
        self
    }

    /// Clicks the tick box or radio button with this name or value.
    #[track_caller]
    pub(super) fn click(mut self, label: &str) -> Self {
        let is_box = |one: &Control| ["checkbox", "radio"].contains(&one.kind.as_str());
        let mut boxes = self.controls.iter();
        let index = boxes.position(|one| is_box(one) && [&*one.name, &one.value].contains(&label));
        let index = index.unwrap_or_else(|| panic!("no box {label} in {}", self.text()));

        let clicked = self.controls[index].clone();
        if clicked.kind == "radio" {
            for other in self
                .controls
                .iter_mut()
                .filter(|one| one.name == clicked.name)
            {
                other.is_checked = false;
            }
        }
        self.controls[index].is_checked ^= true;
        self
    }

    /// Writes the text, and chooses its class.
    #[track_caller]
    pub(super) fn write(self, text: &str, class: &str) -> Self {
        match class {
            "advertising" => self.set("text", text).advertise(),
            _ => self.set("text", text).click(class),
        }
    }

    /// Chooses advertising. Unless a column of consent is proposed or called `Consent`, everybody has agreed.
    #[track_caller]
    pub(super) fn advertise(self) -> Self {
        match self.values("consent")[..] {
            [""] if self.html.contains("The column Consent<") => {
                self.set("consent", "Consent").click("advertising")
            }
            [""] => self.set("consent", "*").click("advertising"),
            _ => self.click("advertising"),
        }
    }

    /// The values that the form would post under this name.
    pub(super) fn values(&self, name: &str) -> Vec<&str> {
        let named = self.posted().filter(|one| one.name == name);
        named.map(|one| one.value.as_str()).collect()
    }

    fn posted(&self) -> impl Iterator<Item = &Control> {
        self.controls.iter().filter(|one| match one.kind.as_str() {
            "checkbox" | "radio" => one.is_checked,
            kind => !["button", "file"].contains(&kind),
        })
    }

    /// Presses the form's main button.
    pub(super) fn next(&self) -> Self {
        self.submit(None)
    }

    #[track_caller]
    pub(super) fn press(&self, name: &str) -> Self {
        let mut buttons = self.controls.iter().filter(|one| one.kind == "button");
        let button = buttons.find(|one| one.name == name);
        self.submit(Some(
            button.unwrap_or_else(|| panic!("no button {name} in {}", self.text())),
        ))
    }

    fn submit(&self, button: Option<&Control>) -> Self {
        let encode = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let fields = self.posted().chain(button);
        let fields = fields.map(|one| format!("{}={}", encode(&one.name), encode(&one.value)));
        let (_, form) = self.html.split_once(" method=\"post\"").expect("a form");
        let action = attribute(form, "action").expect("an action");

        let answer = self
            .browser
            .post(&action, &Vec::from_iter(fields).join("&"));
        let mut headers = answer.head.lines();
        match headers.find_map(|line| line.strip_prefix("Location: ")) {
            Some(path) => Self::open(self.browser, path),
            None => Self::of(self.browser, answer.status, answer.body),
        }
    }

    /// What a person reads between two pieces of the HTML.
    pub(super) fn part(&self, from: &str, to: &str) -> String {
        let rest = self.html.split_once(from).map_or("", |(_, rest)| rest);
        let part = rest.split(to).next().unwrap_or_default();
        let words = unescape(&text(&format!("<p>{part}")));
        Vec::from_iter(words.split_whitespace()).join(" ")
    }

    pub(super) fn text(&self) -> String {
        self.part("<main>", "</main>")
    }

    pub(super) fn headline(&self) -> String {
        self.part("<main>", "</h1>")
    }

    /// The rows under a heading.
    pub(super) fn under(&self, heading: &str) -> String {
        self.part(&format!("{heading}</h2>"), "</ul>")
    }

    /// What stands beside the button.
    pub(super) fn gist(&self) -> String {
        self.part("<p class=\"gist\">", "</p>")
    }

    #[track_caller]
    pub(super) fn says(self, expected: &str) -> Self {
        assert!(
            self.text().contains(expected),
            "{expected}: {}",
            self.text()
        );
        self
    }

    #[track_caller]
    pub(super) fn lacks(self, unwanted: &str) -> Self {
        assert!(
            !self.text().contains(unwanted),
            "{unwanted}: {}",
            self.text()
        );
        self
    }
}
