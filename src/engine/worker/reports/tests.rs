//! Nothing that a vendor has listed is passed over: a page is stored before the agent moves on.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use super::*;
use crate::adapters::{Prepared, Unfit, Vendor};
use crate::engine::dispatcher::tests::{HTTP, Rig};
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, Reply, Sending};
use crate::model::recipient::Region;
use crate::model::reports::{AwaitedReport, OptOutScope, Progress, VendorOptOut};
use crate::store::inbox::opt_outs;
use crate::store::inbox::tests::{message, receive, record, report, requested};

const HOUR: Duration = Duration::from_secs(3_600);

/// A vendor whose every page reports the delivery of the message `a`, or its recipient's opt-out.
#[derive(Default)]
struct Lists {
    has_more: bool,
    /// The request that fails: `reports` or `opt-outs`.
    failing: &'static str,
    /// Set if only one agent may poll the account.
    account: Option<String>,
    /// The requests so far, each with its cursor or its receipt.
    requests: Mutex<Vec<String>>,
}

impl Lists {
    fn request(&self, name: &str, argument: Option<&str>) -> Result<(), NoReports> {
        let request = format!("{name} {}", argument.unwrap_or("-"));
        self.requests.lock().expect("intact").push(request);

        if name == self.failing {
            return Err(NoReports {
                reason: "unavailable".into(),
                wait: None,
            });
        }
        Ok(())
    }

    fn page<T>(&self, item: T) -> Page<T> {
        Page {
            items: vec![item],
            cursor: Some("next".into()),
            receipts: vec!["receipt".into()],
            more: self.has_more,
        }
    }

    fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().expect("intact"))
    }
}

impl Queries for Lists {
    fn polled_account(&self) -> Option<String> {
        self.account.clone()
    }

    fn poll_reports(&self, cursor: Option<&str>, _: i64) -> Result<Page<VendorReport>, NoReports> {
        self.request("reports", cursor)?;
        Ok(self.page(report("a", Progress::Delivered)))
    }

    fn confirm_reports(&self, receipts: &[String]) -> Result<(), NoReports> {
        self.request("confirm", Some(&receipts[0]))
    }

    fn reports_for(&self, awaited: &[AwaitedReport]) -> Result<Vec<VendorReport>, NoReports> {
        self.request("result", Some(&awaited[0].vendor_ref))?;
        Ok(vec![report("a", Progress::Delivered)])
    }

    fn poll_opt_outs(&self, cursor: Option<&str>, _: i64) -> Result<Page<VendorOptOut>, NoReports> {
        self.request("opt-outs", cursor)?;
        Ok(self.page(VendorOptOut {
            recipient: message("a").recipient,
            scope: OptOutScope::TEXTS,
            entry: "1".into(),
        }))
    }
}

impl Vendor for Lists {
    fn prepare(&self, _: &Message) -> Result<Prepared, Unfit> {
        panic!("nothing may be sent")
    }

    fn send(&self, _: &Sending, _: &Message, _: &Prepared) -> Reply {
        panic!("nothing may be sent")
    }

    fn probe(&self) -> Result<String, String> {
        panic!("nothing is probed")
    }
}

/// Polls for reports and for opt-outs once an hour.
fn fetcher() -> Fetcher {
    let capabilities = Capabilities {
        poll_reports: Some(HOUR),
        poll_opt_outs: Some(HOUR),
        ..Capabilities::default()
    };
    Fetcher {
        capabilities,
        ..Fetcher::new("d")
    }
}

fn is_opted_out(rig: &Rig) -> bool {
    !rig.store(|turn| opt_outs::of_recipient(turn, &message("a"), Region::KOREA))
        .is_empty()
}

fn refuse_inserts_into(rig: &Rig, table: &str) {
    rig.store(|turn| {
        turn.execute_batch(&format!(
            "CREATE TRIGGER refuse_{table} BEFORE INSERT ON {table} BEGIN SELECT RAISE(ABORT, 'refused'); END"
        ))?;
        turn.prove()
    });
}

#[test]
fn each_poll_stores_its_page_and_the_next_continues_from_there() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| requested(turn, message("a"), Status::Error));
    let vendor = Lists::default();
    let fetcher = fetcher();

    assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(false));
    assert_eq!(
        vendor.take_requests(),
        ["reports -", "confirm receipt", "opt-outs -"]
    );
    assert_eq!(rig.state(id), "d SENT");
    assert!(is_opted_out(&rig));

    assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(false));
    assert_eq!(vendor.take_requests(), [""; 0]);

    rig.skip(HOUR);
    assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(false));
    assert_eq!(
        vendor.take_requests(),
        ["reports next", "confirm receipt", "opt-outs next"]
    );
}

#[test]
fn further_pages_do_not_wait_for_the_interval() {
    let rig = Rig::new(HTTP);
    let vendor = Lists {
        has_more: true,
        ..Lists::default()
    };
    let mut of_reports = fetcher();
    of_reports.capabilities.poll_opt_outs = None;
    let mut of_opt_outs = fetcher();
    of_opt_outs.capabilities.poll_reports = None;

    for fetcher in [&of_reports, &of_reports, &of_opt_outs, &of_opt_outs] {
        assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(true));
        assert!(!vendor.take_requests().is_empty());
    }
}

#[test]
fn a_page_that_is_not_stored_is_neither_confirmed_nor_passed() {
    let rig = Rig::new(HTTP);
    refuse_inserts_into(&rig, "report");
    refuse_inserts_into(&rig, "vendor_opt_out");
    let vendor = Lists::default();

    for polling_consumes in [false, true] {
        let mut fetcher = fetcher();
        fetcher.capabilities.polling_consumes = polling_consumes;

        for _ in 0..2 {
            assert!(fetcher.fetch(&vendor, &rig.handle).is_err());
            assert_eq!(vendor.take_requests(), ["reports -", "opt-outs -"]);
        }
    }
}

#[test]
fn opt_outs_are_imported_although_the_poll_for_reports_fails() {
    let rig = Rig::new(HTTP);
    let vendor = Lists {
        failing: "reports",
        ..Lists::default()
    };

    assert!(fetcher().fetch(&vendor, &rig.handle).is_err());
    assert!(is_opted_out(&rig));
}

#[test]
fn a_failed_import_of_opt_outs_is_recorded() {
    let rig = Rig::new(HTTP);
    let vendor = Lists {
        failing: "opt-outs",
        ..Lists::default()
    };
    assert_eq!(fetcher().fetch(&vendor, &rig.handle), Ok(false));

    let sql = "SELECT opt_out_error FROM vendor_account";
    let error: String = rig.store(|turn| turn.query_row(sql, [], |row| row.get(0)));
    assert_eq!(error, "unavailable");
}

#[test]
fn a_result_that_is_awaited_is_requested_and_stored() {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| {
        let id = requested(turn, message("a"), Status::Sent)?;
        let vendor_ref = Some("V".into());
        receive(
            turn,
            "d",
            VendorReport {
                vendor_ref,
                ..report("a", Progress::Accepted)
            },
        )?;
        turn.await_report(id, Duration::ZERO)?;
        Ok(id)
    });
    let vendor = Lists::default();
    let mut fetcher = Fetcher::new("d");
    fetcher.capabilities.follow_up = Some(FollowUp {
        after: HOUR,
        batch: 1,
    });

    assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(true));
    assert_eq!(fetcher.fetch(&vendor, &rig.handle), Ok(false));
    assert_eq!(vendor.take_requests(), ["result V"]);
    assert!(rig.store(|turn| record(turn, id)).is_delivered());
}

#[test]
fn an_account_that_another_agent_has_reserved_is_not_polled() {
    let rig = Rig::new(HTTP);
    let account = fingerprint::random::<8>();
    let name = format!(
        "onceward-reports-{}",
        fingerprint::of_parts("", "", &account)
    );
    let address = SocketAddr::from_abstract_name(name).expect("a name");
    let _other_agent = UnixDatagram::bind_addr(&address).expect("bound");
    let vendor = Lists {
        account: Some(account),
        ..Lists::default()
    };

    assert!(fetcher().fetch_page(&vendor, &rig.handle).is_err());
    assert_eq!(vendor.take_requests(), [""; 0]);
}

#[test]
#[cfg(feature = "postgres")]
fn a_report_that_another_agent_may_need_is_not_confirmed_until_it_is_shared() {
    // A database server that closes every connection.
    let server = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = server.local_addr().expect("bound");
    std::thread::spawn(move || server.incoming().for_each(drop));

    let rig = Rig::new(HTTP);
    let shared =
        format!("{HTTP}[[source]]\nname = 'shop'\nurl = 'postgres://agent@{address}/shop'");
    let mut fetcher = fetcher();
    fetcher.capabilities.polling_consumes = true;
    fetcher.exchange =
        Arc::new(ReportExchange::new(&shared.parse().expect("valid")).expect("valid"));
    let vendor = Lists::default();

    assert!(fetcher.fetch_page(&vendor, &rig.handle).is_err());
    assert_eq!(vendor.take_requests(), ["reports -"]);
}
