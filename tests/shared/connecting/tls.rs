//! TLS modes, CAs, host names and client certificates.

use super::Outcome::{Encrypted, Plain, Refused};
use super::{both, ours, psql, world};
use crate::postgres::Server;
use crate::support::{programs, wait};

const HBA: &str = "
host      all postgres all trust
hostssl   all secure   all scram-sha-256
hostnossl all plain    all trust
hostssl   all holder   all cert
";

struct TlsServer {
    server: Server,
    folder: String,
}

impl TlsServer {
    fn start(certificate: &str) -> Self {
        let server = Server::start();
        let folder = server.sql("SHOW data_directory");
        let made = programs::command("sh")
            .args(["-c", include_str!("certificates.sh")])
            .current_dir(&folder)
            .output()
            .expect("sh");
        assert!(
            made.status.success(),
            "{}",
            String::from_utf8_lossy(&made.stderr)
        );
        std::fs::write(format!("{folder}/pg_hba.conf"), HBA).expect("written");
        server.sql(
            "SET password_encryption = 'scram-sha-256'; CREATE USER secure SUPERUSER PASSWORD 'p@ss/+';
             CREATE USER plain SUPERUSER; CREATE USER holder SUPERUSER",
        );
        let tls = Self { server, folder };
        tls.present(certificate, "TLSv1.3");
        tls
    }

    fn present(&self, name: &str, protocol: &str) {
        let settings = format!(
            "ssl = on\nssl_ca_file = 'ca.crt'\nssl_cert_file = '{name}.crt'\nssl_key_file = '{name}.key'\nssl_max_protocol_version = '{protocol}'\n"
        );
        std::fs::write(format!("{}/postgresql.auto.conf", self.folder), settings).expect("written");
        let before = self
            .server
            .sql("SELECT pg_conf_load_time() WHERE pg_reload_conf()");
        wait("the settings are reloaded", || {
            self.server.sql("SELECT pg_conf_load_time()") != before
        });
    }

    /// Every host name leads to the loopback address. `~` stands for the folder of the
    /// certificates.
    fn url(&self, login: &str, options: &str) -> String {
        format!(
            "postgres://{login}:{}/postgres?hostaddr=127.0.0.1&{}",
            self.server.port,
            options.replace('~', &self.folder)
        )
    }
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn tls_options_work_as_in_psql() {
    let tls = TlsServer::start("server");
    let (right, wrong, secure) = (
        "postgres@localhost",
        "postgres@ignored.test",
        "secure:p%40ss%2F+@localhost",
    );
    let (unknown, mismatch) = (
        Refused("issuer is unknown"),
        Refused("does not match the host name"),
    );
    for (login, options, expected) in [
        (right, "keepalives_count=3", Encrypted),
        (right, "sslmode=disable", Plain),
        (right, "sslmode=allow", Plain),
        (wrong, "sslmode=prefer", Encrypted),
        (right, "sslmode=prefer&sslrootcert=~/other.crt", Plain),
        (secure, "sslmode=prefer&sslrootcert=~/other.crt", unknown),
        (wrong, "sslrootcert=~/ca.crt", Encrypted),
        (secure, "sslmode=allow", Encrypted),
        (secure, "sslmode=disable", Refused("no pg_hba.conf entry")),
        (
            "secure:wrong@localhost",
            "sslmode=prefer",
            Refused("password authentication failed"),
        ),
        ("plain@localhost", "sslmode=prefer", Plain),
        (
            "plain@localhost",
            "sslmode=require&sslrootcert=~/ca.crt",
            Refused("no pg_hba.conf entry"),
        ),
        (
            secure,
            "sslmode=require&sslrootcert=~/ca.crt&channel_binding=require",
            Encrypted,
        ),
        (right, "channel_binding=require", Refused("channel binding")),
        (right, "ssl=true&sslrootcert=~/ca.crt", Encrypted),
        (right, "sslmode=require&sslrootcert=~/other.crt", unknown),
        (wrong, "sslmode=verify-ca&sslrootcert=~/ca.crt", Encrypted),
        (wrong, "sslmode=verify-ca&sslrootcert=~/other.crt", unknown),
        (right, "sslmode=verify-ca", Refused("needs the server's CA")),
        (right, "sslmode=verify-full&sslrootcert=~/ca.crt", Encrypted),
        (wrong, "sslmode=verify-full&sslrootcert=~/ca.crt", mismatch),
        (
            right,
            "sslmode=verify-full&sslrootcert=~/other.crt",
            unknown,
        ),
        (
            right,
            "sslmode=verify-full&sslrootcert=~/missing.crt",
            Refused("cannot be read"),
        ),
        (right, "sslmode=verify-full&sslrootcert=system", unknown),
    ] {
        both(&tls.server, &tls.url(login, options), expected);
    }
    // With a CA, the default does not fall back to a plain connection as libpq does.
    let other_ca = tls.url(right, "sslrootcert=~/other.crt");
    psql(&tls.server, &other_ca, Plain);
    ours(&tls.server, &other_ca, unknown);

    // `require` is stricter than in libpq.
    for (login, options, expected) in [
        (right, "sslmode=require", unknown),
        (wrong, "sslmode=require&sslrootcert=~/ca.crt", mismatch),
    ] {
        psql(&tls.server, &tls.url(login, options), Encrypted);
        ours(&tls.server, &tls.url(login, options), expected);
    }

    tls.present("self", "TLSv1.2");
    for (login, options, expected) in [
        (right, "sslmode=prefer", Encrypted),
        (
            right,
            "sslmode=verify-full&sslrootcert=~/self.crt",
            Encrypted,
        ),
        (
            wrong,
            "sslmode=verify-full&sslrootcert=~/self.crt",
            mismatch,
        ),
        (wrong, "sslmode=verify-ca&sslrootcert=~/self.crt", Encrypted),
        (right, "sslmode=verify-ca&sslrootcert=~/ca.crt", unknown),
        (right, "sslmode=verify-full&sslrootcert=~/ca.crt", unknown),
    ] {
        both(&tls.server, &tls.url(login, options), expected);
    }
    tls.present("old", "TLSv1.3");
    both(
        &tls.server,
        &tls.url(secure, "channel_binding=require"),
        Encrypted,
    );
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn an_agent_logs_in_with_a_client_certificate() {
    let tls = TlsServer::start("server");
    let url = |files: &str| {
        tls.url(
            "holder@localhost",
            &format!("sslmode=verify-full&sslrootcert=~/ca.crt{files}"),
        )
    };
    for (files, expected) in [
        ("&sslcert=~/client.crt&sslkey=~/client.key", Encrypted),
        ("&sslcert=~/client.crt&sslkey=~/client.der", Encrypted),
        ("", Refused("requires a valid client certificate")),
        // an alert or a reset, whichever arrives first
        ("&sslcert=~/other.crt&sslkey=~/other.key", Refused("error")),
        (
            "&sslcert=~/client.crt&sslkey=~/other.key",
            Refused("does not belong"),
        ),
        (
            "&sslcert=~/client.crt&sslkey=~/open.key",
            Refused("accessible to other users"),
        ),
        (
            "&sslcert=~/client.key&sslkey=~/client.key",
            Refused("not a valid PEM certificate"),
        ),
    ] {
        both(&tls.server, &url(files), expected);
    }
    ours(
        &tls.server,
        &url("&sslcert=~/client.crt&sslkey=~/locked.key"),
        Refused("passphrase"),
    );

    let world = world(&url("&sslcert=~/client.crt&sslkey=~/client.key"));
    tls.server.insert("order", 3);
    let agent = world.start();
    wait("all are sent", || tls.server.count("SENT") == 3);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and openssl"]
fn an_agent_uses_the_password_and_the_ca_file_of_its_source() {
    let tls = TlsServer::start("server");
    let world = crate::support::World::with(&format!(
        "[[source]]\nname = 'shop'\nurl = '{}'\npassword = 'file:password'\nca_file = '{}/ca.crt'",
        tls.url("secure@localhost", "sslmode=verify-full"),
        tls.folder
    ));
    std::fs::write(world.path("password"), "p@ss/+").expect("written");

    tls.server.insert("order", 1);
    let _agent = world.start();
    wait("it is sent", || tls.server.count("SENT") == 1);
}
