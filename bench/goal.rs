//! The goals of the benchmarks. A missed goal does not end the run, but fails it at the end.

use std::process::ExitCode;
use std::sync::atomic::{AtomicU32, Ordering};

static MISSED: AtomicU32 = AtomicU32::new(0);

/// The figure with its goal, such as `1.40 (goal: at most 3)`.
pub fn at_most(figure: f64, limit: f64) -> String {
    judge(figure, figure <= limit, &format!("at most {limit}"))
}

/// Like [`at_most`], for a figure that should be high.
pub fn at_least(figure: f64, limit: f64) -> String {
    judge(figure, figure >= limit, &format!("at least {limit}"))
}

fn judge(figure: f64, is_met: bool, goal: &str) -> String {
    if is_met && figure.is_finite() {
        return format!("{figure:.2} (goal: {goal})");
    }

    MISSED.fetch_add(1, Ordering::Relaxed);
    format!("{figure:.3} (MISSED goal: {goal})")
}

/// The result of the run.
pub fn verdict() -> ExitCode {
    match MISSED.load(Ordering::Relaxed) {
        0 => ExitCode::SUCCESS,
        missed => {
            eprintln!("Missed goals: {missed}. Search the output for MISSED.");
            ExitCode::FAILURE
        }
    }
}
