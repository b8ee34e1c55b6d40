//! The entry of `type = "http"` in the registry.

use std::sync::{Arc, PoisonError};

use super::auth::Scheme;
use super::encode::Encoder;
use super::matching::RuleKind;
use super::template::identity;
use super::template::warnings::about_text;
use super::{Http, HttpSettings, certificate, show, warnings};
use crate::adapters::contract::{
    Adapter, AdapterType, Finding, Found, Posted, Queries, TokenLogin, WebhookError, WebhookRequest,
};
use crate::adapters::{
    Capabilities, DestinationSettings, Fit, Idempotency, NeutralChannels, NoReports, Unfit,
};
use crate::base::clock;
use crate::model::content::Limits;
use crate::model::message::Message;
use crate::model::reports::LookupQuery;
use crate::settings::secret::Secret;

pub(crate) const TYPE: AdapterType = AdapterType {
    name: "http",
    default_url: None,
    default_rate: "''",
    keep_alive_max: "1m",
    #[cfg(test)]
    optional_tables: "lookup = {}\nreports = {}\nauth = { basic = {}, oauth2 = {}, login = { basic = {} }, naver = {} }",
    sample: include_str!("sample.toml"),
    sample_secrets: &["http.token"],
    read: |section, secrets| Arc::new(HttpSettings::read(section, secrets)),
};

const LACKS_ACCEPTED: &str = "`accepted` is not set: without it, a refusal with status 200 would count as SENT. Write a rule for the \
    vendor's success response, such as accepted = { status = [200], json = \"/code\", equals = [\"OK\"] }, and run `onceward reload`. \
    If the vendor refuses only by its status, write accepted = { status = [\"2xx\"] }";

const ENCODES_TWICE: &str = "`body` would encode a value twice, because a form encodes each value itself. Remove `urlencode`, and \
    run `onceward reload`";

impl HttpSettings {
    /// Why no message may be sent with these settings.
    pub(super) fn why_closed(&self) -> Option<&'static str> {
        // A `body` template is written for a vendor's API, many of which refuse with status 200. So
        // its success must be written too.
        if self.body.is_some() && !self.is_written(RuleKind::Accepted) {
            return Some(LACKS_ACCEPTED);
        }
        self.encodes_twice.then_some(ENCODES_TWICE)
    }
}

impl Adapter for HttpSettings {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            neutral: self.neutral.map(|_| NeutralChannels {
                alimtalk: false,
                brand: false,
            }),
            any_recipient: self.neutral.is_none(),
            certificate_expiry: self.loaded_certificate().map(|one| one.expiry()),
            webhook: self.reports.is_some(),
            opt_outs_by_vendor_ref: self
                .reports
                .as_ref()
                .is_some_and(|reports| reports.has_opt_outs_by_vendor_ref()),
            lookup: self.lookup.is_some(),
            lookup_by_rules: self.lookup.is_some(),
            lookup_may_miss: self.lookup_may_miss(),
            never_received_after: self
                .lookup
                .as_ref()
                .map(|lookup| lookup.never_received_after),
            must_stay_closed: self.why_closed(),
            reveals_exchange: true,
            idempotency: Some(Idempotency {
                header: self.idempotency_header.clone(),
                window: self.idempotency_window,
            }),
            ..Capabilities::default()
        }
    }

    fn account(&self) -> String {
        String::new()
    }

    fn identity(&self) -> Vec<String> {
        let headers = self
            .headers
            .iter()
            .flat_map(|(name, value)| [name.clone(), value.reveal().to_owned()]);
        let secrets = self
            .secrets
            .iter()
            .flat_map(|(name, value)| [name.as_str(), value.reveal()]);
        let credentials = self
            .auth
            .iter()
            .flat_map(Scheme::identity)
            .chain(secrets)
            .map(str::to_owned);

        let certificate = self
            .loaded_certificate()
            .map(|one| hex::encode(one.as_bytes()));

        // The body may carry credentials, too. A setting that is absent adds nothing, so that stored
        // hashes stay valid.
        headers
            .chain([identity::of_body(self.body.as_ref())])
            .chain(credentials)
            .chain(certificate)
            .collect()
    }

    fn other_urls(&self, _destination: &DestinationSettings) -> Vec<String> {
        let login = self.grant().map(|grant| grant.origin().to_owned());
        let lookup = self.lookup.as_ref().map(|lookup| lookup.url.clone());
        login.into_iter().chain(lookup).collect()
    }

    fn check(&self, destination: &DestinationSettings, message: &Message) -> Result<Fit, Unfit> {
        Encoder::of(self, destination)
            .prepare(message)
            .map(|_| Fit::default())
    }

    fn show_request(&self, destination: &DestinationSettings, message: &Message) -> Option<String> {
        show::request(Encoder::of(self, destination).now(None), message)
    }

    fn text_warnings(&self, _destination: &DestinationSettings) -> Vec<String> {
        self.body.as_ref().map(about_text).unwrap_or_default()
    }

    fn request_notes(&self, destination: &DestinationSettings, message: &Message) -> Vec<String> {
        show::notes(Encoder::of(self, destination), message)
    }

    fn warnings(&self, destination: &DestinationSettings) -> Vec<String> {
        warnings::all(self, &destination.url)
    }

    fn text_limits(&self) -> Option<Limits> {
        self.neutral
    }

    fn read_webhook(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        let webhook = self.reports.as_ref().ok_or(WebhookError::Unverified)?;
        webhook.receive(request)
    }

    fn build(&self, destination: &DestinationSettings) -> Result<Arc<dyn Queries>, String> {
        Ok(Arc::new(Http::new(destination, self)?))
    }
}

impl Queries for Http {
    fn find(&self, query: &LookupQuery) -> Result<Found, NoReports> {
        self.ask(&query.message.message_id)
    }

    fn token_login(&self) -> Option<TokenLogin<'_>> {
        let grant = self.settings.grant()?;
        let mut credentials = Vec::from_iter(grant.credentials().into_iter().map(str::as_bytes));
        credentials.extend(self.settings.loaded_certificate().map(|one| one.as_bytes()));

        Some(TokenLogin {
            origin: grant.origin(),
            account: grant.account(),
            credentials,
            tokens: &self.session.as_ref()?.tokens,
        })
    }

    fn note_login(&self, token: &Secret) {
        if let Some(session) = &self.session {
            session.note_login(token);
        }
    }

    fn findings(&self) -> Vec<Finding> {
        let demand = *self.demand.lock().unwrap_or_else(PoisonError::into_inner);
        certificate::findings(self, demand, clock::wall_ms())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use crate::config::Settings;
    use crate::policy::idempotency::Receiver;

    fn account_hash(settings: &str, secret: &str) -> u32 {
        let folder = tempfile::tempdir().unwrap();
        let [file, key] = ["onceward.toml", "key"].map(|name| folder.path().join(name));
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{settings}"
        );
        std::fs::write(&file, text).unwrap();
        std::fs::write(&key, secret).unwrap();
        std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600)).unwrap();
        Receiver::new(
            &Settings::load_with_secrets(&file).unwrap().destinations[0],
            "boot",
        )
        .account
    }

    #[test]
    fn every_credential_counts_in_the_account_hash() {
        for settings in [
            "auth.bearer = 'file:key'",
            "auth.login = { url = 'https://d.example', basic = { user = 'a', password = 'file:key' } }",
            "secrets.key = 'file:key'\nauth.login = { url = 'https://d.example', body = '{{ secrets.key }}' }",
            "secrets.key = 'file:key'\nheaders.Key = 'Token {{ secrets.key }}'",
            "auth.login = { url = 'https://d.example', headers.Key = 'file:key' }",
            "auth.basic = { user = 'file:key' }",
            "auth.basic = { user = 'a', password = 'file:key' }",
            "auth.oauth2 = { token_url = 'https://d.example', client_id = 'a', client_secret = 'file:key' }",
            "auth.naver = { access_key = 'a', secret_key = 'file:key' }",
            "auth.signing_secret = 'file:key'",
            "secrets.key = 'file:key'\nbody = '{{ secrets.key }}'",
        ] {
            let [one, other] = ["A", "B"].map(|letter| account_hash(settings, &letter.repeat(32)));
            assert_ne!(one, other, "{settings}");
        }
    }

    #[test]
    fn the_account_hash_covers_no_time_or_nonce() {
        let settings = "body = '{{ request.nonce }}'
            auth.login = { url = 'https://d.example/{{ request.time_ms }}', body = '{{ request.nonce }}' }";
        assert_eq!(account_hash(settings, "A"), account_hash(settings, "A"));
    }

    /// The hash is stored with messages in doubt, so an upgrade must not change it.
    #[test]
    fn the_account_hash_is_stable() {
        assert_eq!(
            account_hash("headers.Key = 'file:key'\nbody = '{{ payload }}'", "A"),
            0xe8fe87dc
        );
    }
}
