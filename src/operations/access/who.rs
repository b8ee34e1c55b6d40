//! User names for the audit log.

use std::os::unix::net::UnixStream;

use rustix::net::sockopt::socket_peercred;

use crate::base::user;

/// The uid that the kernel reports for a user who is not mapped into the service's namespace
/// (`PrivateUsers=yes`).
const NOBODY: u32 = 65534;

/// The user who started this process; under sudo, the user who called sudo.
pub fn this_user() -> String {
    // The name travels in an HTTP header.
    let is_valid = |name: &String| !name.is_empty() && !name.contains(char::is_control);
    std::env::var("SUDO_USER")
        .ok()
        .filter(is_valid)
        .unwrap_or_else(|| name(user::caller().as_raw()))
}

/// The user at the other end of a local socket, according to the kernel. The self-reported
/// `own_word` is used if the kernel cannot tell, and for root and the agent's user, who could write
/// anything into the database.
pub(crate) fn peer(stream: &UnixStream, own_word: Option<&str>) -> String {
    let reported = own_word.map(|text| {
        text.chars()
            .filter(|letter| matches!(letter, ' '..='~'))
            .take(60)
            .collect::<String>()
    });
    let uid = socket_peercred(stream).map(|peer| peer.uid.as_raw());

    match (uid, reported) {
        (Ok(uid), Some(word)) if uid == 0 || uid == rustix::process::geteuid().as_raw() => word,
        (Ok(NOBODY), Some(word)) => format!("{word} (self-reported)"),
        (Ok(uid), _) => name(uid),
        (Err(_), _) => "unknown".to_owned(),
    }
}

fn name(uid: u32) -> String {
    crate::base::user::name(uid).unwrap_or_else(|| format!("uid {uid}"))
}
