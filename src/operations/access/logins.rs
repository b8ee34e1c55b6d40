//! `logins`: lists and revokes the links and browser sessions of the page.

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::logins;
use crate::store::inbox::{By, Did, StoredLogin};

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListLogins {}

#[derive(Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct RevokeLogins {
    /// IDs from `onceward logins list`
    #[arg(value_name = "ID")]
    pub(crate) ids: Vec<String>,
    /// Revoke every login and unused link
    #[arg(long)]
    pub(crate) all: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Logins {
    pub(crate) logins: Vec<StoredLogin>,
}

impl Request for ListLogins {
    const NAME: &'static str = "logins";
    type Answer = Logins;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Logins, Refusal> {
        let logins = logins::list(&*operator.read()?, clock::wall_ms())?;
        Ok(Logins { logins })
    }
}

impl Request for RevokeLogins {
    const NAME: &'static str = "revoke_logins";
    const ACTS: bool = true;
    type Answer = Logins;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Logins, Refusal> {
        if self.all != self.ids.is_empty() {
            return Err(Refusal::new(
                Kind::Usage,
                "specify either login IDs or --all",
            ));
        }

        let Logins { mut logins } = ListLogins {}.answer(operator, who)?;
        let is_unknown = |id: &&String| logins.iter().all(|login| login.id != **id);
        if let Some(unknown) = self.ids.iter().find(is_unknown) {
            let text = format!(
                "no login has the ID {unknown:?}, so nothing was revoked. See `onceward logins list`"
            );
            return Err(Refusal::not_found(text));
        }

        logins.retain(|login| self.all || self.ids.contains(&login.id));
        operator.end_logins(logins.clone(), By::new(who, Did::Revoke, None))?;
        Ok(Logins { logins })
    }
}

impl Operator {
    pub(crate) fn log_out(&self, login: &StoredLogin) -> Result<(), Refusal> {
        self.end_logins(vec![login.clone()], By::new(&login.who, Did::Logout, None))
    }

    fn end_logins(&self, logins: Vec<StoredLogin>, by: By) -> Result<(), Refusal> {
        self.write(move |turn| {
            for login in &logins {
                turn.remove_login(&login.id)?;
                turn.audit(&by, &format!("login {}", login.id), Some(&login.who), None)?;
            }
            Ok(())
        })
    }
}
