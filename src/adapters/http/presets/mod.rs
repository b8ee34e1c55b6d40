//! Vendors that `type = "http"` serves with shipped settings.

/// The settings that `init --vendor NAME` writes.
pub(crate) struct HttpPreset {
    pub name: &'static str,
    pub url: &'static str,
    /// Where the sandbox responds in the vendor's format.
    pub sandbox_path: &'static str,
    /// All keys except `name`, `type` and `url`.
    pub keys: &'static str,
    /// The files that `keys` refers to with `file:`.
    pub secrets: &'static [&'static str],
}

pub(crate) const PRESETS: &[HttpPreset] = &[
    HttpPreset {
        name: "sens",
        url: "https://sens.apigw.ntruss.com/sms/v2/services/SERVICE_ID/messages",
        sandbox_path: "/sandbox/sens",
        keys: include_str!("sens.toml"),
        secrets: &["sens.secret"],
    },
    HttpPreset {
        name: "aligo",
        url: "https://apis.aligo.in/send/",
        sandbox_path: "/sandbox/aligo",
        keys: include_str!("aligo.toml"),
        secrets: &["aligo.key"],
    },
];
