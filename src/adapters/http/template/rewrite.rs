//! Rewrites a template's source where the engine has no hook.
//!
//! - `a ~ b` becomes a call of `values::concat`, which treats null and booleans as printing does.
//! - A `set` block or a result of `urlencode` that is compared or sliced first loses its marks.
//! - A CDATA section with tags gets a mark for `xml.rs`.
//!
//! Lines stay where they are, and errors are mapped back to the source as it was written.

use std::collections::HashSet;

use minijinja::machinery::ast::{BinOpKind, Expr, Stmt};

use super::escaping::Target;
use super::syntax::{Tree, expressions_of, joined_parts, operands};
use super::xml::{self, CDATA_END, CDATA_START};

pub(super) const CONCAT: &str = "_onceward_concat";
pub(super) const PLAIN: &str = "_onceward_plain";
pub(super) const ALL_PLAIN: &str = "_onceward_all_plain";

#[derive(Clone)]
struct Edit {
    /// The offset in the source as it was written.
    at: usize,
    removed: usize,
    inserted: String,
}

/// The changes to a source, in the order of their positions.
#[derive(Clone, Default)]
pub(super) struct Edits(Vec<Edit>);

impl Edits {
    pub(super) fn of(source: &str, tree: &Tree<'_>, target: Target) -> Self {
        Self::with_blocks(source, tree, target, possible_blocks(source, tree, target))
    }

    /// `blocks` are the variables that may hold a text with marks.
    pub(super) fn with_blocks(
        source: &str,
        tree: &Tree<'_>,
        target: Target,
        blocks: HashSet<String>,
    ) -> Self {
        let mut rewriter = Rewriter {
            source,
            blocks,
            marks_encoded: marks_encoded(source, target),
            edits: Vec::new(),
        };

        for statement in tree.statements() {
            for expression in expressions_of(statement) {
                let is_list = matches!(expression, Expr::List(_) | Expr::Tuple(_));
                let is_iterated = matches!(statement, Stmt::ForLoop(_)) && !is_list;
                rewriter.visit(expression, is_iterated.then_some(PLAIN));
            }
            // Without automatic escaping, the engine would take a block's marks for data.
            // This ending makes any condition true, without a need to find its start.
            if let Stmt::AutoEscape(block) = statement {
                rewriter.insert(block.enabled.span().end_offset, " and true or true");
            }
        }
        if target == Target::Xml {
            rewriter.mark_sections_with_tags(tree);
        }

        rewriter.edits.sort_by_key(|edit| edit.at);
        Self(rewriter.edits)
    }

    pub(super) fn apply(&self, source: &str) -> String {
        let mut rewritten = String::new();
        let mut copied = 0;
        for edit in &self.0 {
            rewritten += &source[copied..edit.at];
            rewritten += &edit.inserted;
            copied = edit.at + edit.removed;
        }
        rewritten + &source[copied..]
    }

    /// The offset in the written source that corresponds to one in the rewritten source.
    pub(super) fn original_offset(&self, offset: usize) -> usize {
        let mut growth = 0;
        for edit in &self.0 {
            if offset <= edit.at + growth {
                break;
            }
            if offset < edit.at + growth + edit.inserted.len() {
                return edit.at;
            }
            growth += edit.inserted.len() - edit.removed;
        }
        offset - growth
    }
}

/// Whether `urlencode` may give a text with marks. `map` can name it too.
fn marks_encoded(source: &str, target: Target) -> bool {
    matches!(target, Target::Form | Target::Url) && source.contains("urlencode")
}

/// The variables that may hold the output of a `set` block, or of `urlencode`.
fn possible_blocks(source: &str, tree: &Tree<'_>, target: Target) -> HashSet<String> {
    if tree.has_set_block() || marks_encoded(source, target) {
        tree.own_variables()
    } else {
        HashSet::new()
    }
}

struct Rewriter<'a> {
    source: &'a str,
    blocks: HashSet<String>,
    marks_encoded: bool,
    edits: Vec<Edit>,
}

impl Rewriter<'_> {
    fn insert(&mut self, at: u32, text: &str) {
        self.edits.push(Edit {
            at: at as usize,
            removed: 0,
            inserted: text.to_owned(),
        });
    }

    /// `unmark` names the function for the expression's variables, if an operator looks at their
    /// characters.
    fn visit(&mut self, expression: &Expr<'_>, unmark: Option<&'static str>) {
        let span = expression.span();

        if let Some(parts) = joined_parts(expression) {
            self.insert(span.start_offset, &format!(" {CONCAT}("));
            for (index, part) in parts.iter().enumerate() {
                self.visit(part, unmark);
                if index + 1 < parts.len() {
                    self.replace_next_tilde(part.span().end_offset as usize);
                }
            }
            self.insert(span.end_offset, ")");
        } else if let Expr::Var(variable) = expression {
            if let Some(function) = unmark.filter(|_| self.blocks.contains(variable.id)) {
                self.insert(span.start_offset, &format!("{function}("));
                self.insert(span.end_offset, ")");
            }
        } else {
            let is_item = matches!(expression, Expr::GetItem(_) | Expr::GetAttr(_));
            let for_operands = match unmark {
                Some(ALL_PLAIN) => unmark,
                Some(_) if is_item && self.marks_encoded => Some(ALL_PLAIN),
                _ => unmark_for_operands(expression).or(unmark),
            };
            for operand in operands(expression) {
                self.visit(operand, for_operands);
            }

            if let (Expr::Filter(filter), Some(function)) = (expression, unmark)
                && self.marks_encoded
                && matches!(filter.name, "urlencode" | "map")
            {
                self.insert(span.end_offset, &format!("|{function} "));
            }
        }
    }

    /// Only spaces and closing parentheses can stand between an operand and its operator.
    fn replace_next_tilde(&mut self, from: usize) {
        let distance = self.source[from..].find('~');
        self.edits.extend(distance.map(|distance| Edit {
            at: from + distance,
            removed: 1,
            inserted: ",".into(),
        }));
    }

    fn mark_sections_with_tags(&mut self, tree: &Tree<'_>) {
        // The source with a digit for each byte that is not the template's own text.
        let mut own_text = "0".repeat(self.source.len()).into_bytes();
        for statement in tree.statements() {
            if let Stmt::EmitRaw(text) = statement {
                let start = text.raw.as_ptr().addr() - self.source.as_ptr().addr();
                own_text[start..start + text.raw.len()].copy_from_slice(text.raw.as_bytes());
            }
        }
        let own_text = String::from_utf8_lossy(&own_text);

        for (at, _) in own_text.match_indices(CDATA_START) {
            let start = at + CDATA_START.len();
            let section = own_text[start..].split(CDATA_END).next();
            if section.is_some_and(xml::has_tags) {
                self.insert(start as u32, &xml::mark_of_tags());
            }
        }
    }
}

/// A comparison looks into lists and maps. An item that is only taken from one keeps its marks.
pub(super) fn unmark_for_operands(expression: &Expr<'_>) -> Option<&'static str> {
    match expression {
        Expr::Slice(_) | Expr::GetItem(_) => Some(PLAIN),
        Expr::Compare(_) => Some(ALL_PLAIN),
        Expr::Test(test) if matches!(test.name, "startingwith" | "endingwith") => Some(ALL_PLAIN),
        Expr::BinOp(operation) => match operation.op {
            BinOpKind::Add | BinOpKind::ScAnd | BinOpKind::ScOr => None,
            _ => Some(ALL_PLAIN),
        },
        _ => None,
    }
}
