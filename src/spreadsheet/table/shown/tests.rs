use calamine::Data;

use super::format::CellFormat;
use crate::model::recipient::Region;

#[test]
fn a_negative_number_keeps_its_minus_unless_its_format_has_a_mark() {
    for (number, code, expected) in [
        (-25_000.0, "#,##0;[Red]#,##0", "-25,000"),
        (25_000.0, "#,##0;[Red]#,##0", "25,000"),
        (-25.0, r#"$0.00_);[Red]$0.00_)"#, "-$25.00"),
        (-25.0, r#"0;[Red]0"원""#, "-25원"),
        (-25.0, "[Red][<0]0;0", "-25"),
        (-0.2, "0;[Red]0", "0"),
        (-25.0, "0", "-25"),
        (-25.0, "0;[Red]-0", "-25"),
        (-25.0, "0_);[Red](0)", "(25)"),
        (-25.0, r#"0;"△"0"#, "△25"),
        (-25.0, r#"0" DR";0" CR""#, "25 CR"),
    ] {
        let format = CellFormat::new(164, Some(code), Region::KOREA, false);
        assert_eq!(
            format.show(&Data::Float(number)).text.trim(),
            expected,
            "{code}"
        );
    }
}
