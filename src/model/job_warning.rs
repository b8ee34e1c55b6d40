//! What a job's run can warn of, although it succeeds. A list's own warnings keep their codes.

pub(crate) const MISREAD_ROWS: &str = "MISREAD_ROWS";
pub(crate) const NEVER_PRINTED: &str = "NEVER_PRINTED";
pub(crate) const INVALID_INPUT: &str = "INVALID_INPUT";
pub(crate) const ERROR_OUTPUT: &str = "ERROR_OUTPUT";
pub(crate) const DOUBTFUL_TEXT: &str = "DOUBTFUL_TEXT";
pub(crate) const PARTIAL_AUDIENCE: &str = "PARTIAL_AUDIENCE";
pub(crate) const ROWS_LEFT_OUT: &str = "ROWS_LEFT_OUT";
pub(crate) const ZONE_CHANGED: &str = "ZONE_CHANGED";

/// Explains a warning in one clause. It quotes none of the program's output, so it is safe for logs
/// and alerts.
pub(crate) fn explain(code: &str) -> String {
    let text = match code {
        MISREAD_ROWS => {
            "a quotation mark or a carriage return has merged or split rows, so texts may be missing or cut short. Use `onceward job`, which reads them correctly"
        }
        NEVER_PRINTED => {
            "this job has never printed a line. If there are events, check its query's conditions and its account's permissions"
        }
        INVALID_INPUT => "some lines or rows are invalid, and are not used",
        ERROR_OUTPUT => "the program wrote to standard error",
        DOUBTFUL_TEXT => "a text has characters or parts that may not arrive as intended",
        PARTIAL_AUDIENCE => {
            "a brand message reaches only its audience, and the other recipients get the advertisement as a text message"
        }
        ROWS_LEFT_OUT => "some upcoming rows get no message",
        ZONE_CHANGED => {
            "its time_zone has changed, so events that were already sent may have new keys. Its next messages are held for review. Cancel any that are duplicates"
        }
        super::remark_code::EXPIRES_UNSENT => {
            "some messages are not sent, because they expire before advertising is allowed again"
        }
        "MAY_BE_SENT" => {
            "some rows are on hold, because the server that had this list before may have sent them"
        }
        super::remark_code::SENT_AT_ONCE => "some reminders were overdue and were sent immediately",
        "QUIET_HOURS" => "some reminders were overdue and will be sent when quiet hours end",
        super::remark_code::MONTH_FIRST => {
            "dates such as 3/4/2027 are read month first, because the region is US"
        }
        "NIGHT" => {
            "some messages are due at night. The query may print its times in another time zone, such as UTC"
        }
        _ => {
            return format!(
                "its list raised the warning {code}. A dry run explains it if there are still rows to queue"
            );
        }
    };
    text.to_owned()
}
