//! Finds the sections of a settings file that a syntax error has not touched.
//!
//! The TOML parser recovers from an error by guessing. An unclosed string or bracket can swallow
//! the sections below it, whose keys would then silently have their defaults. So the file is cut at
//! its section headers, and each section is parsed alone.
//!
//! # Invariants
//!
//! - **No path and no zone is guessed.** `[agent]` and `[listen]` are read whole, or not at all.
//! - **The agent's copy of its last settings is not used.** Members of the group cannot read it,
//!   and root must not trust a file that the service can write.

use toml::de::DeTable;

use crate::base::text::pattern::is_match;

/// The text with each broken section blanked out, so that its lines keep their numbers. `None` if
/// `[agent]` or `[listen]` may be affected.
pub(super) fn sections(text: &str) -> Option<String> {
    let mut intact = String::new();
    let mut vital = String::new();

    for (index, section) in split(text).into_iter().enumerate() {
        // The lines above the first header can have keys such as `agent.state_dir`.
        let is_preamble = index == 0;
        if is_vital_header(&section) || is_preamble && section.lines().any(is_vital_key) {
            vital += &section;
            intact += &section;
        } else if DeTable::parse(&section).is_ok() {
            intact += &section;
        } else if section.lines().any(may_be_vital) {
            return None;
        } else {
            intact.extend(section.matches('\n'));
        }
    }

    // Together, so that a repeated header is an error too.
    DeTable::parse(&vital).is_ok().then_some(intact)
}

/// The lines above the first header, and then each section with its nested tables.
fn split(text: &str) -> Vec<String> {
    let mut sections = Vec::new();
    let mut section = String::new();

    for line in text.split_inclusive('\n') {
        if begins_section(line) {
            sections.push(std::mem::take(&mut section));
        }
        section += line;
    }

    sections.push(section);
    sections
}

/// Whether a line begins like a header. Only known names count, because a line of a template's text
/// can begin with a bracket too.
fn begins_section(line: &str) -> bool {
    is_match!(
        r#"^\s*\[[\[\s"']*(class\.|(agent|alert|destination|events|limits|listen|relay|retention|retry|route|source|template|worker)([^.\w]|$))"#,
        line
    )
}

fn is_vital_header(section: &str) -> bool {
    is_match!(r#"^\s*\[[\[\s"']*(agent|listen)\b"#, section)
}

fn is_vital_key(line: &str) -> bool {
    is_match!(r#"^[^\w#]*(agent|listen)[\s"']*[.=]"#, line)
}

/// Whether a line may belong to `[agent]` or `[listen]`, and only a damaged header has put it into
/// another section.
fn may_be_vital(line: &str) -> bool {
    is_match!(r"^[^\w#]*(agent|listen)[^\w#]*(#|$)", line)
        || is_match!(r"^[^\w#]*(state_dir|timezone|region|socket)\W*=", line)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "# Settings\n[agent]\nstate_dir = '/state'\n[[template]]\ntext = \"\"\"\n[가게]\nHello\"\"\"\n[template.alimtalk]\n\
                        template = 'a'\n[listen]\nsocket = '/socket'\n[relay]\n# socket = ''\npoll = '1s'\n";

    #[test]
    fn every_section_of_the_settings_is_recognised() {
        for key in crate::config::keys() {
            assert!(begins_section(&key.section), "{}", key.section);
        }
    }

    #[test]
    fn a_broken_section_is_left_out_with_its_nested_tables() {
        for (from, to, lost) in [
            ("Hello\"\"\"", "Hello", "alimtalk"),
            ("[[template]]", "[[template]", "Hello"),
            ("'a'", "['a'", "Hello"),
            ("[relay]", "[relay", "poll"),
            ("# Settings", "Settings of the agent", "Settings"),
        ] {
            let intact = sections(&FILE.replace(from, to)).expect(to);

            let table = DeTable::parse(&intact).expect(to).into_inner();
            assert!(table.contains_key("agent") && table.contains_key("listen"));
            assert!(!intact.contains(lost), "{intact}");
            assert_eq!(intact.lines().count(), FILE.lines().count());
        }
    }

    #[test]
    fn a_path_is_never_guessed() {
        for (from, to) in [
            ("'/state'", "'/state"),
            ("[agent]", "[agent"),
            ("[agent]", "agent]"),
            ("[listen]", "listen]"),
            ("[listen]", "[lisen"),
            ("[listen]", "[listen]\n[retry"),
            ("socket = '/", "[socket = '/"),
            ("[relay]", "[agent]"),
            ("# Settings", "agent.region = 'KR"),
        ] {
            assert_eq!(sections(&FILE.replace(from, to)), None, "{to}");
        }
    }
}
