//! Goals for figures that depend on the machine as much as on the program. They are judged against
//! the release that `BENCH_BASELINE` names. Without a baseline, the figures are only printed.
//!
//! A round measures both programs back to back, so that a slow minute slows both. The goal applies
//! to the median of the rounds' ratios, so that one disturbed round decides nothing.

use crate::folder::{median, program};
use crate::goal;

/// For every p99 time. A healthy program's ratio can be 0.5 in one round, and 1.5 in the next.
pub const P99: Margin = Margin::AtMost(2.0);

/// The limit for a figure, as a multiple of the baseline's.
#[derive(Clone, Copy)]
pub enum Margin {
    AtLeast(f64),
    AtMost(f64),
}

/// The program to compare with, usually the last release.
pub fn baseline() -> Option<String> {
    let path = std::env::var("BENCH_BASELINE").ok()?;
    assert!(
        !path.is_empty(),
        "BENCH_BASELINE is empty. Did its build fail?"
    );
    Some(path)
}

/// The results of one measurement, round by round.
pub struct Rounds<T> {
    /// Of the program under test.
    pub ours: Vec<T>,
    /// Empty without `BENCH_BASELINE`.
    pub baseline: Vec<T>,
}

impl<T> Rounds<T> {
    pub fn new() -> Self {
        Self {
            ours: Vec::new(),
            baseline: Vec::new(),
        }
    }

    /// Runs one round. `measure` gets the path of each program, and they take turns to go first.
    pub fn add(&mut self, measure: impl Fn(&str) -> T) {
        if self.ours.len().is_multiple_of(2) {
            self.ours.push(measure(&program()));
            self.baseline.extend(baseline().as_deref().map(&measure));
        } else {
            self.baseline.extend(baseline().as_deref().map(&measure));
            self.ours.push(measure(&program()));
        }
    }

    /// Judges one figure of the results, and prints the verdict.
    pub fn judge(&self, what: &str, margin: Margin, figure: impl Fn(&T) -> f64) {
        if self.baseline.is_empty() {
            println!("{what}: not judged without BENCH_BASELINE");
            return;
        }

        let ratios: Vec<f64> = std::iter::zip(&self.ours, &self.baseline)
            .map(|(ours, baseline)| figure(ours) / figure(baseline))
            .collect();
        let ratio = median(ratios.clone());

        let verdict = match margin {
            Margin::AtLeast(limit) => goal::at_least(ratio, limit),
            Margin::AtMost(limit) => goal::at_most(ratio, limit),
        };
        println!("{what}, relative to the baseline: {verdict}; each round: {ratios:.3?}");
    }
}
