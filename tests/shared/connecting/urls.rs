//! URLs in the settings file. Nothing here connects.

use onceward::internal::config::Settings;

fn problem(url: &str, more: &str) -> Option<String> {
    let text = format!(
        "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n[[source]]\nname = 's'\nurl = '{url}'\n{more}"
    );
    text.parse::<Settings>()
        .err()
        .map(|error| format!("{error:?}"))
}

#[test]
fn the_url_shapes_of_providers_are_accepted() {
    for (provider, url) in [
        (
            "Neon",
            "postgresql://db_owner@ep-a-b-1-pooler.aws.neon.example/neondb?sslmode=require&channel_binding=require",
        ),
        (
            "Neon",
            "postgres://u@ep-a-b-1.aws.neon.example/neondb?sslmode=verify-full&sslrootcert=system&options=endpoint%3Dep-a-b-1",
        ),
        (
            "Supabase",
            "postgresql://postgres.abcdef@aws-0-region.pooler.supabase.example:6543/postgres",
        ),
        (
            "Supabase",
            "postgresql://postgres@[2001:db8::1]:5432/postgres?gssencmode=disable",
        ),
        (
            "RDS",
            "postgresql://u@shop.abc.rds.example:5432/shop?sslmode=verify-full&sslrootcert=/certs/global-bundle.pem",
        ),
        (
            "Azure",
            "postgres://u%40shop@shop.postgres.database.example:5432/postgres?sslmode=require",
        ),
        (
            "Azure",
            "postgres://shop.postgres.database.example/postgres?user=u@shop&ssl=true",
        ),
        (
            "Cloud SQL",
            "postgresql://u@/shop?host=/cloudsql/project:region:instance",
        ),
        (
            "Cloud SQL",
            "postgresql://u@192.0.2.1/shop?sslmode=verify-ca&sslrootcert=/ca.pem&sslcert=/cert.pem&sslkey=/key.pem",
        ),
        (
            "Aiven",
            "postgres://avnadmin@pg-shop.aivencloud.example:12691/defaultdb?sslmode=require",
        ),
        (
            "0.1.0",
            "postgres://u@/d?host=a&port=1&host=b&port=2&keepalives_count=3&connect_timeout=0",
        ),
    ] {
        assert_eq!(problem(url, ""), None, "{provider}");
    }
}

#[test]
fn a_mistake_is_named_without_the_password() {
    for (url, expected) in [
        ("", "is not a URL"),
        ("host=h password=hunter2", "is not a URL"),
        ("postgres://u:hunter2@h/d", "contains a password"),
        ("postgres://u:a/hunter2?@h/d", "contains a password"),
        ("postgres://u@h/d?%70assword=hunter2", "contains a password"),
        ("postgres://u@shop:hunter2@h/d", "%40"),
        ("postgres://u:hunter2/d", "`port`"),
        ("postgres://u@h:65536/d", "`port`"),
        ("postgres://u@a,b,c/d?port=1,2", "`port`"),
        ("postgres://u@a,b/d?hostaddr=192.0.2.1", "`hostaddr`"),
        ("postgres://u@[::1/d", "IPv6"),
        ("postgres://u@h/d%00", "percent"),
        ("postgres://u@h/d?hunter2", "without a value"),
        ("postgres://u@h/d?sslpassword=hunter2", "`sslpassword`"),
        ("postgres://u@h/d?sslcrl=/revoked.pem", "`sslcrl`"),
        ("postgres://u@h/d?sslmode=", "`sslmode`"),
        ("postgres://u@h/d?gssencmode=require", "`gssencmode`"),
        (
            "postgres://u@h/d?target_session_attrs=standby",
            "read-write",
        ),
        (
            "postgres://u@h/d?sslmode=verify-ca&sslrootcert=system",
            "verify-full",
        ),
        ("postgres://u@h/d?sslnegotiation=direct", "sslmode=require"),
        ("postgres://u@h/d?sslrootcert=ca.pem", "absolute path"),
        ("postgres://u@h/d?sslcert=/cert.pem", "`sslkey`"),
    ] {
        let problem = problem(url, "").expect(url);
        assert!(
            problem.contains(expected) && !problem.contains("hunter2"),
            "{url}: {problem}"
        );
    }
    assert_eq!(
        problem("postgres://u@h/d?sslmode=verify-ca", "ca_file = '/ca.pem'"),
        None
    );
    assert!(
        problem(
            "postgres://u@h/d?sslrootcert=/other.pem",
            "ca_file = '/ca.pem'"
        )
        .is_some()
    );
}
