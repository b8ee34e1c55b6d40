//! Icons of 20 px. States that need attention are solid discs, and most others are lines in a ring.

pub(super) fn svg(name: &str) -> String {
    const RING: &str = r#"<circle cx="10" cy="10" r="7.75"/>"#;
    const DISC: &str = r#"<circle class="full" cx="10" cy="10" r="8.75"/>"#;

    let (class, around, lines) = match name {
        "clock" => ("", RING, "M10 5.75V10l2.75 1.75"),
        "arrow" => ("", RING, "M6.5 10h7M10.75 7.25 13.5 10l-2.75 2.75"),
        "check" => ("", RING, "m6.9 10.3 2.1 2.1 4.1-4.4"),
        "cross" => ("", RING, "m7.4 7.4 5.2 5.2m0-5.2-5.2 5.2"),
        "skip" => (
            "",
            RING,
            "m6.5 7.25 2.75 2.75-2.75 2.75m4-5.5L13.25 10l-2.75 2.75",
        ),
        "slash" => ("", RING, "m4.75 15.25 10.5-10.5"),
        "bang" => ("", RING, "M10 6v4.75m0 2.9v.1"),
        "hourglass" => (
            "",
            "",
            "M5.5 3.25h9m-9 13.5h9M6.75 3.25c0 4.5 6.5 4.5 6.5 13.5m0-13.5c0 4.5-6.5 4.5-6.5 13.5",
        ),
        "delivered" => ("disc", DISC, "m6.6 10.3 2.3 2.3 4.5-4.8"),
        "unknown" => (
            "disc call",
            DISC,
            "M7.9 8.1c.1-2.9 4.3-2.7 4.2 0 0 1.5-2.1 1.6-2.1 3.1m0 2.65v.1",
        ),
        "parked" => ("disc call", DISC, "M6.5 10h7"),
        "held" => ("disc call", DISC, "M8.1 7v6m3.8-6v6"),
        "wrong" => ("disc call", DISC, "M10 5.9v4.85m0 2.9v.1"),
        "stopped" => ("solid", "", "M6.75 6.75h6.5v6.5h-6.5z"),
        "start" => ("solid", "", "m7 5.5 7.5 4.5L7 14.5z"),
        "inbox" => (
            "",
            "",
            "M3.25 10.75 5.5 4.5h9l2.25 6.25v4.75H3.25zm0 0h3.7c.3 3 5.8 3 6.1 0h3.7",
        ),
        "again" => ("", "", "M16 10a6 6 0 1 1-1.75-4.25L16 7.5m0-4v4h-4"),
        "person" => (
            "",
            "",
            "M10 9.5a3 3 0 1 0 0-6 3 3 0 0 0 0 6m-6 7c.5-5.5 11.5-5.5 12 0",
        ),
        "search" => (
            "",
            "",
            "M8.75 14a5.25 5.25 0 1 0 0-10.5 5.25 5.25 0 0 0 0 10.5m3.85-1.4 4.15 4.15",
        ),
        "back" => ("", "", "M11.5 5.5 7 10l4.5 4.5"),
        "next" => ("", "", "M8 5.5 12.5 10 8 14.5"),
        _ => ("", RING, ""),
    };

    format!(
        r#"<svg class="icon {class}" viewBox="0 0 20 20" aria-hidden="true">{around}<path d="{lines}"/></svg>"#
    )
}
