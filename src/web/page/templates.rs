//! The page's templates, which are compiled into the program, and the functions that they call.

use std::sync::{Arc, OnceLock};

use minijinja::value::Value;
use minijinja::{Environment, HtmlEscape, State};

use super::words::Words;
use super::{icons, upload, url_encode};
use crate::base::text::invisible::with_visible_controls;
use crate::base::text::limits::UPLOAD;
use crate::operations::messages::actions::lift::CAUSES_MAX;

pub(super) fn all() -> &'static Environment<'static> {
    static TEMPLATES: OnceLock<Environment<'static>> = OnceLock::new();

    TEMPLATES.get_or_init(|| {
        let mut all = Environment::new();
        add_templates(&mut all);
        add_functions(&mut all);
        all
    })
}

fn add_templates(all: &mut Environment<'static>) {
    for (name, text) in [
        ("frame.html", include_str!("frame.html")),
        ("welcome.html", include_str!("welcome.html")),
        ("login.html", include_str!("login.html")),
        ("logins.html", include_str!("logins.html")),
        ("original.html", include_str!("original.html")),
        ("causes.html", include_str!("causes.html")),
        ("outdated.html", include_str!("outdated.html")),
        ("versions.html", include_str!("versions.html")),
        ("said.html", include_str!("said.html")),
        ("search.html", include_str!("search.html")),
        ("filters.html", include_str!("filters.html")),
        ("handled.html", include_str!("handled.html")),
        ("home.html", include_str!("home.html")),
        ("table.html", include_str!("table.html")),
        ("list.html", include_str!("list.html")),
        ("office.html", include_str!("office/office.html")),
        ("report.html", include_str!("office/report.html")),
        ("reconcile.html", include_str!("office/reconcile.html")),
        ("erase.html", include_str!("office/erase.html")),
        ("opt_outs.html", include_str!("office/opt_outs.html")),
        (
            "opt_out_form.html",
            include_str!("office/opt_out_form.html"),
        ),
        (
            "opt_outs_added.html",
            include_str!("office/opt_outs_added.html"),
        ),
        ("lift.html", include_str!("office/lift.html")),
        ("download.html", include_str!("download.html")),
        ("lists/batch.html", include_str!("lists/batch.html")),
        ("lists/batches.html", include_str!("lists/batches.html")),
        (
            "lists/advertising.html",
            include_str!("lists/advertising.html"),
        ),
        ("lists/class.html", include_str!("lists/class.html")),
        ("lists/gist.html", include_str!("lists/gist.html")),
        ("lists/key.html", include_str!("lists/key.html")),
        ("lists/opt_out.html", include_str!("lists/opt_out.html")),
        ("lists/which.html", include_str!("lists/which.html")),
        ("lists/call.html", include_str!("lists/call.html")),
        ("lists/line.html", include_str!("lists/line.html")),
        ("lists/question.html", include_str!("lists/question.html")),
        ("lists/summary.html", include_str!("lists/summary.html")),
        ("lists/change.html", include_str!("lists/change.html")),
        ("lists/changes.html", include_str!("lists/changes.html")),
        ("lists/compose.html", include_str!("lists/compose.html")),
        (
            "lists/compose_preview.html",
            include_str!("lists/compose_preview.html"),
        ),
        (
            "lists/destination.html",
            include_str!("lists/destination.html"),
        ),
        ("lists/file.html", include_str!("lists/file.html")),
        ("lists/send_now.html", include_str!("lists/send_now.html")),
        ("lists/table.html", include_str!("lists/table.html")),
        ("lists/text.html", include_str!("lists/text.html")),
        ("resend.html", include_str!("resend.html")),
        ("lists/preview.html", include_str!("lists/preview.html")),
        ("lists/rows.html", include_str!("lists/rows.html")),
        ("lists/send.html", include_str!("lists/send.html")),
        ("story.html", include_str!("story.html")),
        ("ask.html", include_str!("ask.html")),
        ("one.html", include_str!("one.html")),
        ("reschedule.html", include_str!("reschedule.html")),
        ("many.html", include_str!("many.html")),
        ("step.html", include_str!("step.html")),
        ("left.html", include_str!("left.html")),
        ("stop.html", include_str!("stop.html")),
        ("start.html", include_str!("start.html")),
        ("trial.html", include_str!("trial.html")),
    ] {
        all.add_template(name, text).expect("a test renders each");
    }
}

fn add_functions(all: &mut Environment<'static>) {
    // Both languages stand side by side in the templates.
    all.add_function(
        "t",
        |state: &State<'_, '_>, english: Value, korean: Value| {
            if words_of(state).ko { korean } else { english }
        },
    );

    all.add_function("at", |state: &State<'_, '_>, ms: i64| {
        words_of(state).at(ms)
    });
    all.add_function("appointment", |state: &State<'_, '_>, at: &str| {
        words_of(state).appointment(at)
    });
    all.add_function("booked", |state: &State<'_, '_>, at: &str| {
        let words = words_of(state);
        at.parse().map(|at| words.booked(at)).unwrap_or_default()
    });
    all.add_function("now", |state: &State<'_, '_>, form: &str| {
        let words = words_of(state);
        words.time(words.now_ms, form)
    });

    all.add_function("icon", |name: &str| {
        Value::from_safe_string(icons::svg(name))
    });
    all.add_function("fact", |sign: &str, text: &str, detail: Option<&str>| {
        let detail = detail.map(|detail| format!("<small>{}</small>", HtmlEscape(detail)));
        let sign = icons::svg(sign);
        let text = HtmlEscape(text);
        let detail = detail.unwrap_or_default();
        Value::from_safe_string(format!("<li>{sign}<div>{text}{detail}</div></li>"))
    });

    // Lets a long name wrap after an underscore.
    all.add_function("name", |text: &str| {
        let text = with_visible_controls(text);
        Value::from_safe_string(HtmlEscape(&text).to_string().replace('_', "_<wbr>"))
    });
    all.add_function("causes_max", || CAUSES_MAX);
    all.add_function("upload_bytes_max", || UPLOAD.0);
    all.add_function("too_large", |state: &State<'_, '_>| {
        upload::too_large(&words_of(state))
    });
    all.add_function("url", |value: &str| url_encode(value));
}

fn words_of(state: &State<'_, '_>) -> Arc<Words> {
    let words = state
        .lookup("words")
        .and_then(|words| words.downcast_object());
    words.expect("`render` puts them there")
}
