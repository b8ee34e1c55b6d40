//! What a job's run can warn of, although it succeeds. A list's own warnings keep their codes.

pub(crate) const DAMAGED_TEXT: &str = "DAMAGED_TEXT";
pub(crate) const MISREAD_ROWS: &str = "MISREAD_ROWS";
pub(crate) const NEVER_PRINTED: &str = "NEVER_PRINTED";
pub(crate) const INVALID_INPUT: &str = "INVALID_INPUT";
pub(crate) const ERROR_OUTPUT: &str = "ERROR_OUTPUT";
pub(crate) const DOUBTFUL_TEXT: &str = "DOUBTFUL_TEXT";
pub(crate) const ROWS_LEFT_OUT: &str = "ROWS_LEFT_OUT";
pub(crate) const ZONE_CHANGED: &str = "ZONE_CHANGED";

/// The warnings that raise an alert. Customers get a wrong text or none, and no other alert reports
/// that.
pub(crate) const ALARMING: [&str; 2] = [DAMAGED_TEXT, MISREAD_ROWS];

/// Explains a warning in one clause. It quotes none of the program's output, so it is safe for logs
/// and alerts.
pub(crate) fn explain(code: &str) -> String {
    let text = match code {
        DAMAGED_TEXT => {
            "a text looks damaged, as by question marks for letters, a literal \\n, base64 or colour codes. It is sent like that"
        }
        MISREAD_ROWS => {
            "a quotation mark or a carriage return joins or cuts rows, so texts may be missing or cut short. `onceward job` reads them exactly"
        }
        NEVER_PRINTED => {
            "this job has never printed a line. If there are events, check its query's conditions and its account's rights"
        }
        INVALID_INPUT => "some lines or rows are invalid, and are not sent",
        ERROR_OUTPUT => "the program has written to its error output",
        DOUBTFUL_TEXT => "a text has characters or parts that may not arrive as they are meant",
        ROWS_LEFT_OUT => "some upcoming rows get no message",
        ZONE_CHANGED => {
            "its time_zone has changed, so events that were sent may have new keys. The job is new again. Cancel its held messages if they are such repeats"
        }
        "SENT_AT_ONCE" => "some reminders were overdue, and went at once",
        "QUIET_HOURS" => "some reminders were overdue, and wait until the quiet hours end",
        "NIGHT" => "some messages are due at night",
        _ => {
            return format!(
                "its list has had the warning {code}, which a dry run explains while rows wait to be queued"
            );
        }
    };
    text.to_owned()
}
