//! Tells the agent what a script's command has refused, because nobody may read its output.

use std::io::{IsTerminal, stderr, stdin};

use super::reach::Context;
use crate::model::unused::UnusedInput;
use crate::operations::NoteUnused;

/// The number of entries that fits into one request.
const BATCH: usize = 200;

/// Collects refused input, and reports it in batches. Dropping it reports the last batch.
pub(super) struct Unused<'a> {
    /// `None` for a preview, and for a person at a terminal.
    context: Option<&'a Context>,
    inputs: Vec<UnusedInput>,
    has_any: bool,
}

impl<'a> Unused<'a> {
    pub(super) fn new(context: &'a Context, is_preview: bool) -> Self {
        let is_seen = is_preview || stdin().is_terminal() || stderr().is_terminal();
        Self {
            context: (!is_seen).then_some(context),
            inputs: Vec::new(),
            has_any: false,
        }
    }

    pub(super) fn is_unattended(&self) -> bool {
        self.context.is_some()
    }

    pub(super) fn add(&mut self, input: UnusedInput) {
        self.has_any = true;
        self.inputs.push(input);
        if self.inputs.len() == BATCH {
            self.report();
        }
    }

    /// Adds the failure of a whole command, unless there already is a more specific entry.
    pub(super) fn add_if_first(&mut self, input: UnusedInput) {
        if !self.has_any {
            self.add(input);
        }
    }

    fn report(&mut self) {
        let inputs = std::mem::take(&mut self.inputs);
        if let Some(context) = self.context
            && !inputs.is_empty()
        {
            let _ = context.ask(&NoteUnused(inputs));
        }
    }
}

impl Drop for Unused<'_> {
    fn drop(&mut self) {
        self.report();
    }
}
