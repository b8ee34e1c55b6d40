//! The logins of one action, so that it logs in once for each account. Some vendors refuse a second
//! login within moments.
//!
//! An action's plan is a request of its own, and without a running agent, the two share only their
//! process. So a plan leaves its logins in a static list, from which the same user's next action of
//! that kind takes them.
//!
//! # Invariant
//!
//! **Only a token passes from the plan to the action,** once, and only while it is recent. The action
//! polls and looks up again. If a query with that token fails, the action logs in after all.
//!
//! Another program can revoke the token meanwhile, and a lookup by rules can take its refusal for "no
//! record". So such a lookup uses the plan's token only if the vendor refuses a new login.

use std::cell::RefCell;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::adapters::contract::Queries;
use crate::adapters::running::pass_token;
use crate::base::clock;
use crate::store::inbox::By;

/// How long after its login a token is reused. A question can stay open for hours, and the refusal
/// of a stale token could pass for "no record".
const REUSED_FOR: Duration = Duration::from_secs(120);

static OF_PLANS: Mutex<Vec<(By, Login)>> = Mutex::new(Vec::new());

#[derive(Clone)]
struct Login {
    /// The adapter that holds the token.
    adapter: Arc<dyn Queries>,
    at: Instant,
    is_from_plan: bool,
}

#[derive(Default)]
pub(in crate::operations) struct Logins {
    made: RefCell<Vec<Login>>,
    /// For a plan: the action that may reuse its logins.
    plan_of: Option<By>,
}

impl Logins {
    pub(in crate::operations) fn of_action(by: &By, dry_run: bool) -> Self {
        if dry_run {
            return Self {
                plan_of: Some(by.clone()),
                ..Self::default()
            };
        }

        let mut of_plans = of_plans();
        let own = of_plans.extract_if(.., |(plan, _)| plan.who == by.who && plan.did == by.did);
        Self {
            made: RefCell::new(
                own.map(|(_, login)| Login {
                    is_from_plan: true,
                    ..login
                })
                .collect(),
            ),
            plan_of: None,
        }
    }

    /// Gives a new adapter the token of a recent login. Returns whether there was one.
    pub(super) fn reuse_for(&self, adapter: &dyn Queries) -> bool {
        self.made
            .borrow()
            .iter()
            .any(|login| login.is_recent() && pass_token(login.adapter.as_ref(), adapter))
    }

    /// Whether the token for this adapter's account is still the plan's.
    pub(super) fn has_plans_token(&self, adapter: &dyn Queries) -> bool {
        let made = self.made.borrow();
        made.iter()
            .any(|login| login.is_from_plan && login.has_account_of(adapter))
    }

    /// Forgets the plan's token for this adapter's account, which another program may have revoked.
    /// Returns whether there was one.
    pub(in crate::operations) fn forget_plans_token(&self, adapter: &dyn Queries) -> bool {
        let mut made = self.made.borrow_mut();
        let forgotten = made.extract_if(.., |login| {
            login.is_from_plan && login.has_account_of(adapter)
        });
        forgotten.count() > 0
    }

    /// Records a new login, and forgets the tokens that it may have revoked.
    pub(super) fn add(&self, adapter: Arc<dyn Queries>) {
        let login = Login {
            adapter,
            at: clock::mono(),
            is_from_plan: false,
        };

        let may_revoke = |other: &Login| login.has_account_of(other.adapter.as_ref());

        let mut of_plans = of_plans();
        of_plans.retain(|(_, other)| other.is_recent() && !may_revoke(other));
        if let Some(by) = &self.plan_of {
            of_plans.push((by.clone(), login.clone()));
        }

        let mut made = self.made.borrow_mut();
        made.retain(|other| !may_revoke(other));
        made.push(login);
    }
}

impl Login {
    fn is_recent(&self) -> bool {
        clock::mono() < self.at + REUSED_FOR
    }

    fn has_account_of(&self, adapter: &dyn Queries) -> bool {
        let both = self.adapter.token_login().zip(adapter.token_login());
        both.is_some_and(|(own, other)| own.account == other.account)
    }
}

fn of_plans() -> MutexGuard<'static, Vec<(By, Login)>> {
    OF_PLANS.lock().unwrap_or_else(PoisonError::into_inner)
}
