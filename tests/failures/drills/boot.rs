//! The comparison before the agent's start suspends a reverted machine, and nothing else.
//! `packaging/test-revert` does the same under systemd.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use super::reverted::{PROBLEM, STORE, add_turns, store_for_later};
use super::shop::{CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::restic::Repository;
use crate::support::{ports, programs};

pub const COMPARE: [&str; 3] = ["backup", "--offsite", "--compare"];
pub const SUSPENDED: &str = "Sending is suspended";
const WAYS_OUT: [&str; 5] = [
    PROBLEM,
    "onceward restore --offsite",
    "never restore its snapshot",
    "onceward backup --offsite",
    "onceward adopt",
];

/// The application's database is not in the image, so a reverted agent would repeat its orders too.
/// The machine is off.
fn reverted() -> Shop {
    let mut shop = Shop::with_offsite();
    shop.remind("opted-out", "01040000001");
    shop.remind("cancelled", CUSTOMER);
    shop.remind("sent-ahead", CUSTOMER);
    shop.remind("waiting", CUSTOMER);
    shop.run(STORE);
    shop.take_image();

    add_turns(&mut shop, 10_000);
    shop.run("onceward suppress add 01040000001\nonceward cancel cancelled");
    shop.run("onceward release sent-ahead --now");
    shop.reaches("sent-ahead", "SENT");
    shop.sell("order");
    shop.run(STORE);

    shop.revert();
    shop
}

/// Boots the machine, and returns what the comparison has said.
#[track_caller]
pub fn boot(shop: &mut Shop, code: i32) -> String {
    shop.stop_agent();
    let said = shop.exits(code, &COMPARE);
    shop.start_agent();
    said
}

fn restore_and_resume(shop: &mut Shop) {
    shop.run("systemctl stop onceward");
    has(
        &shop.run("onceward restore --offsite"),
        &["The period from"],
    );
    has(&boot(shop, 0), &["waiting for `onceward adopt`"]);

    shop.run("onceward adopt\nonceward release --restored");
    has(&boot(shop, 0), &["No off-site snapshot is ahead"]);
    shop.run(STORE);
    shop.ends_with(&["sent-ahead", "order", "waiting"]);
}

/// Runs `adopt` on a terminal, and answers no.
pub fn decline_to_adopt(shop: &Shop) -> String {
    shop.write("answer", "n\n");
    let done = programs::command(programs::find("script"))
        .args(["-qec", r#""$PROGRAM" adopt"#, "/dev/null"])
        .env("PROGRAM", programs::onceward())
        .env("ONCEWARD_CONFIG", shop.path("onceward.toml"))
        .stdin(fs::File::open(shop.path("answer")).unwrap())
        .output()
        .unwrap();

    assert!(!done.status.success(), "{done:?}");
    String::from_utf8(done.stdout).unwrap()
}

pub fn serve_the_page(shop: &Shop) {
    let settings = fs::read_to_string(shop.path("onceward.toml")).unwrap();
    let listen = format!("[listen]\nhttp = '{}'", ports::reserve());
    shop.write("onceward.toml", &settings.replace("[listen]", &listen));
}

pub fn home_page(shop: &Shop, language: &str) -> String {
    let link = shop.command(&["page"]).out;
    let (site, _) = link.split_once("/login/").unwrap();

    let config = ureq::Agent::config_builder().proxy(None).max_redirects(0);
    let client = config.build().new_agent();
    let login = client.get(link.trim()).call().unwrap();
    let cookie = login.headers()["Set-Cookie"].to_str().unwrap();

    let home = client
        .get(format!("{site}/"))
        .header("Cookie", cookie.split(';').next().unwrap())
        .header("Accept-Language", language);
    home.call().unwrap().body_mut().read_to_string().unwrap()
}

#[test]
#[ignore = "needs restic and script"]
fn a_reverted_machine_repeats_nothing_and_says_how_to_go_on() {
    let mut shop = reverted();
    serve_the_page(&shop);

    let said = boot(&mut shop, 1);
    shop.hurry("the alert", || shop.alerts().contains(WAYS_OUT[2]));

    for report in [
        said,
        shop.alerts(),
        shop.exits(0, &["status"]),
        shop.exits(1, &["check"]),
        shop.exits(1, &["backup", "--offsite"]),
        decline_to_adopt(&shop),
        shop.exits(64, &["adopt"]),
        home_page(&shop, "en"),
    ] {
        has(&report, &WAYS_OUT);
        has(&report, &[SUSPENDED, "advance its order numbers"]);
        lacks(&report, "delete the witness");
    }
    let korean = home_page(&shop, "ko");
    has(
        &korean,
        &[
            "되돌려졌거나 복제본이",
            "주문 번호를",
            WAYS_OUT[1],
            WAYS_OUT[4],
        ],
    );

    has(&boot(&mut shop, 0), &["Nothing was compared"]);
    has(&shop.exits(0, &["status"]), &[SUSPENDED, PROBLEM]);
    restore_and_resume(&mut shop);
}

#[test]
#[ignore = "needs restic"]
fn a_reboot_before_the_finding_is_recorded_keeps_the_suspension() {
    let mut shop = reverted();
    let mut killed = shop.program(&COMPARE);
    killed.env("ONCEWARD_KILL_AT", "compare-before-record:1");
    assert_eq!(killed.output().unwrap().status.code(), None);

    boot(&mut shop, 0);
    has(&shop.exits(0, &["status"]), &[SUSPENDED, "was ahead"]);
    has(
        &shop.exits(0, &["check"]),
        &["If a snapshot is still ahead"],
    );
    has(&shop.exits(1, &["backup", "--offsite"]), &WAYS_OUT);
    restore_and_resume(&mut shop);
}

/// To the original, a clone's snapshot looks like one from before a revert.
#[test]
#[ignore = "needs restic"]
fn an_original_that_a_clone_has_suspended_goes_on_with_a_new_repository() {
    let mut shop = Shop::with_offsite();
    shop.remind("waiting", CUSTOMER);
    shop.take_image();
    add_turns(&mut shop, 10_000);
    shop.run(STORE);
    shop.revert();
    boot(&mut shop, 1);

    let other = Repository::new();
    other.give_to(&shop);
    shop.run(STORE);
    lacks(&shop.exits(0, &["status"]), PROBLEM);

    shop.run("onceward adopt\nonceward release --restored");
    has(&shop.run(STORE), &["Stored snapshot"]);
    boot(&mut shop, 0);
    shop.ends_with(&["waiting"]);
}

#[test]
#[ignore = "needs restic"]
fn a_known_finding_and_a_running_agent_are_not_suspended() {
    let mut shop = Shop::with_offsite();
    shop.sell("first");
    shop.take_image();
    add_turns(&mut shop, 10_000);
    store_for_later(&mut shop);
    shop.revert();

    shop.start_agent();
    has(&shop.exits(0, &COMPARE), &["running already"]);
    has(
        &shop.exits(1, &["backup", "--offsite"]),
        &["delete the witness"],
    );

    has(&boot(&mut shop, 0), &["already known"]);
    let wrong_password = "export RESTIC_PASSWORD=forgotten";
    shop.stop_agent();
    assert_eq!(compare_through(&shop, wrong_password), (Some(0), 1));

    // The snapshot is now older than the agent's start.
    shop.skip(Duration::from_secs(2 * 3_600));
    shop.start_agent();
    shop.exits(1, &["backup", "--offsite"]);
    shop.sell("second");
}

/// Counts the starts of restic, and then runs `script`, which has the real restic as `$real`.
fn compare_through(shop: &Shop, script: &str) -> (Option<i32>, usize) {
    let starts = shop.path("starts");
    shop.write("starts", "");
    shop.write(
        "restic",
        &format!(
            "#!/bin/sh\nreal={}\nstarts={}\necho \"$*\" >> $starts\n{script}\nexec $real \"$@\"\n",
            programs::find("restic").display(),
            starts.display()
        ),
    );
    fs::set_permissions(shop.path("restic"), fs::Permissions::from_mode(0o755)).unwrap();

    let path = format!("{}:/usr/bin:/bin", shop.path("").display());
    let done = shop.program(&COMPARE).env("PATH", path).output().unwrap();
    println!("{done:?}");

    let starts = fs::read_to_string(starts).unwrap();
    for start in starts.lines() {
        assert!(start.starts_with("snapshots") && start.contains("--no-lock"));
    }
    (done.status.code(), starts.lines().count())
}

#[test]
#[ignore = "needs restic"]
fn only_a_repository_that_cannot_be_reached_is_tried_again() {
    let mut shop = reverted();

    let wrong_password = "export RESTIC_PASSWORD=forgotten";
    assert_eq!(compare_through(&shop, wrong_password), (Some(69), 1));

    let without_restic = shop.program(&COMPARE).env("PATH", "/nowhere").output();
    assert_eq!(without_restic.unwrap().status.code(), Some(69));
    assert!(!shop.exits(0, &["status"]).contains(PROBLEM));

    let comes_up_late = r#"case $(wc -l < $starts) in
        1) export RESTIC_REPOSITORY=rest:http://CLOSED/ ;;
        2) export RESTIC_REPOSITORY=$RESTIC_REPOSITORY/not-mounted ;;
        3) echo 'could not load snapshots: connection reset' >&2; echo '[]'; exit ;;
        4) echo '[]'; exit ;;
        5) echo 'Fatal: unable to open config file: Stat: Access Denied.' >&2; exit 1 ;;
    esac"#
        .replace("CLOSED", &ports::reserve().to_string());
    assert_eq!(compare_through(&shop, &comes_up_late), (Some(1), 6));

    shop.start_agent();
    has(&shop.exits(0, &["status"]), &[SUSPENDED, PROBLEM]);
}

#[test]
#[ignore = "needs restic"]
fn a_repository_that_hangs_suspends_nothing() {
    let mut shop = Shop::with_offsite();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    shop.write(
        "restic.env",
        &format!("RESTIC_REPOSITORY=rest:http://{address}/\nRESTIC_PASSWORD=hunter2"),
    );
    fs::set_permissions(shop.path("restic.env"), fs::Permissions::from_mode(0o600)).unwrap();

    has(&boot(&mut shop, 69), &["starts as usual", "not responding"]);
    shop.sell("first");
}

#[test]
#[ignore = "needs restic"]
fn a_command_that_holds_the_state_does_not_prevent_the_suspension() {
    let shop = reverted();
    let lock = fs::File::open(shop.path("state/inbox")).unwrap();
    lock.lock().unwrap();

    shop.exits(1, &COMPARE);
    drop(lock);
    has(&shop.exits(0, &["status"]), &[SUSPENDED, PROBLEM]);
}

#[test]
#[ignore = "needs restic"]
fn a_first_boot_a_power_cut_a_lost_inbox_and_a_move_suspend_nothing() {
    let mut shop = Shop::with_offsite();
    shop.stop_agent();
    assert_eq!(compare_through(&shop, ""), (Some(69), 1));
    shop.start_agent();

    shop.sell("first");
    add_turns(&mut shop, 10_000);
    shop.run(STORE);
    shop.cut_power();
    has(&boot(&mut shop, 0), &["No off-site snapshot is ahead"]);
    shop.sell("second");

    shop.run("systemctl stop onceward\nonceward backup --final /var/backups/move");
    has(&shop.exits(0, &COMPARE), &["retired"]);
    shop.run("rm -r /var/lib/onceward /var/lib/onceward-witness");
    has(&shop.exits(66, &COMPARE), &["no inbox yet"]);

    shop.run("onceward restore /var/backups/move\nonceward adopt --moved");
    has(&boot(&mut shop, 0), &["No off-site snapshot is ahead"]);
    shop.ends_with(&["first", "second"]);
}

#[test]
fn nothing_is_compared_without_an_off_site_copy() {
    has(&boot(&mut Shop::new(), 0), &["no off-site copy"]);
}
