//! Whatever can be asked or done in several ways brings the same each way: as a function, as a
//! command, over the API, and on the page as a browser without JavaScript uses it.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::sync::Arc;

use crate::support::{World, wait};
use onceward::Kind;
use onceward::internal::config::Settings;
use onceward::internal::model::Status;
use onceward::internal::operations::Operator;
use onceward::internal::service::Agent;
use onceward::internal::service::REQUESTS;
use onceward::internal::service::Server;
use serde_json::Value;

/// The name of a request and its JSON | the command | the API's route and its body | the page, and
/// what is filled in there. Where it is empty, there is no such way. In a command, + stands for a
/// blank.
const QUESTIONS: &str = r#"
queue | {} | queue --json | GET /v1/messages | /list
queue | {"limit":3} | queue --json --limit 3 | GET /v1/messages?limit=3
queue | {"filter":{"states":["HELD"]}} | queue --json --state HELD | GET /v1/messages?state=HELD | /list?show=HELD
queue | {"filter":{"states":["ERROR","HELD","PARKED"]}} | queue --json --state ERROR,HELD,PARKED | GET /v1/messages?state=ERROR,HELD,PARKED
queue | {"filter":{"trouble":true}} | queue --json --trouble | GET /v1/messages?trouble | /list?show=needs
queue | {"filter":{"undelivered":true}} | queue --json --undelivered | GET /v1/messages?undelivered | /list?show=undelivered
queue | {"filter":{"to":"5678"}} | queue --json --to 5678 | GET /v1/messages?to=5678 | /list?q=5678
queue | {"filter":{"key":"un*"}} | queue --json --key un* | GET /v1/messages?key=un* | /list?q=un*
queue | {"filter":{"kind":"RARE"}} | queue --json --kind RARE | GET /v1/messages?kind=RARE
queue | {"filter":{"destination":"none"}} | queue --json --dest none | GET /v1/messages?dest=none
queue | {"filter":{"source":"outbox"}} | queue --json --source outbox | GET /v1/messages?source=outbox
queue | {"filter":{"since_ms":54000000}} | queue --json --since 1970-01-02 | GET /v1/messages?since=1970-01-02
show | {"message":"waits"} | show --json waits | GET /v1/messages/waits | /message?id=waits
show | {"message":"later"} | show --json later | GET /v1/messages/later | /message?id=later
show | {"message":"held"} | show --json held | GET /v1/messages/held | /message?id=held
show | {"message":"unknown"} | show --json unknown | GET /v1/messages/unknown | /message?id=unknown
show | {"message":"sent"} | show --json sent | GET /v1/messages/sent | /message?id=sent
show | {"message":"elsewhere"} | show --json elsewhere | GET /v1/messages/elsewhere | /message?id=elsewhere
show | {"message":"unknown-elsewhere"} | show --json unknown-elsewhere | GET /v1/messages/unknown-elsewhere | /message?id=unknown-elsewhere
show | {"message":"nowhere-yet"} | show --json nowhere-yet | GET /v1/messages/nowhere-yet | /message?id=nowhere-yet
show | {"message":"nothing"} | show --json nothing | GET /v1/messages/nothing | /message?id=nothing
status | {} | status --json | GET /v1/status | /?lang=en
status | {"destination":"gateway","by_age":true} | status --json gateway --by-age | GET /v1/status?destination=gateway&by_age
status | {"destination":"nothing"} | status --json nothing | GET /v1/status?destination=nothing
events | {"limit":3} |  | GET /v1/events?limit=3
events | {"after":"nothing"} | events --after nothing | GET /v1/events?after=nothing
batches | {} | batch --json | GET /v1/batches
batch | {"name":"nothing"} | batch --json nothing | GET /v1/batches/nothing
queue | {"filter":{"key":"batch:flu:*"}} | queue --json --batch flu | GET /v1/messages?batch=flu | /list?batch=flu
metrics | {} | metrics | GET /metrics
sources | {} | source list --json | 
opt_outs | {} | suppress list --json | GET /v1/opt-outs
report | {} | report --json | GET /v1/usage
report | {"month":"13"} | report --month 13 | GET /v1/usage?month=13 | /report?month=13
logins | {} | logins list --json
ledger | {} | check --ledger --json | 
"#;

/// Each goes on where the one before has ended.
const ACTIONS: &str = r#"
change | {"action":"hold","messages":["waits"]} | hold waits | POST /v1/messages/waits/hold | /hold?id=waits
change | {"action":"hold","messages":["sent"]} | hold sent | POST /v1/messages/sent/hold | /hold?id=sent
change | {"action":"hold","messages":["nothing"]} | hold nothing | POST /v1/messages/nothing/hold | /hold?id=nothing
change | {"action":"release","messages":["waits"]} | release waits | POST /v1/messages/waits/release | /release?id=waits
reschedule | {"message":"waits","not_before_ms":4102412400000} | reschedule waits --at 2100-01-01 | POST /v1/messages/waits/reschedule {"not_before_ms":4102412400000} | /reschedule?id=waits at=2100-01-01T00:00
reschedule | {"message":"held","not_before_ms":4102412400000} | reschedule held --at 2100-01-01 | POST /v1/messages/held/reschedule {"at":"2100-01-01"} | /reschedule?id=held at=2100-01-01T00:00
reschedule | {"message":"unknown","not_before_ms":4102412400000} | reschedule unknown --at 2100-01-01 | POST /v1/messages/unknown/reschedule {"not_before_ms":4102412400000} | /reschedule?id=unknown at=2100-01-01T00:00
reschedule | {"message":"nothing","not_before_ms":4102412400000} | reschedule nothing --at 2100-01-01 | POST /v1/messages/nothing/reschedule {"not_before_ms":4102412400000} | /reschedule?id=nothing at=2100-01-01T00:00
change | {"action":"release","messages":["later"]} | release later | POST /v1/messages/later/release | /release?id=later
change | {"action":"release_now","messages":["later"]} | release --now later | POST /v1/messages/later/release {"now":true} | /now?id=later
change | {"action":"release","messages":["unknown"]} | release unknown | POST /v1/messages/unknown/release | /release?id=unknown
change | {"action":"cancel","messages":["parked"]} | cancel parked | POST /v1/messages/parked/cancel | /cancel?id=parked
change | {"action":"cancel","messages":["parked"]} | cancel parked | POST /v1/messages/parked/cancel | /cancel?id=parked
change | {"action":"release","all":{"states":["HELD"]}} | release --all --state HELD |  | /release?show=HELD
change | {"action":"cancel","all":{"to":"5678","states":["PENDING"]}} | cancel --all --to 5678 --state PENDING
settle | {"messages":["unknown"],"fate":"not_sent"} | settle unknown --not-sent | POST /v1/messages/unknown/settle {"fate":"not_sent"} | /message?id=unknown fate=not_sent
settle | {"messages":["unknown"],"fate":"not_sent","note":"asked the vendor"} | settle unknown --not-sent --note asked+the+vendor | POST /v1/messages/unknown/settle {"fate":"not_sent","note":"asked the vendor"} | /message?id=unknown fate=not_sent&asked=yes
settle | {"messages":["unclear"],"fate":"sent","note":"asked the vendor"} | settle unclear --sent --note asked+the+vendor | POST /v1/messages/unclear/settle {"fate":"sent","note":"asked the vendor"} | /message?id=unclear fate=sent
settle | {"messages":["sent"],"fate":"failed"} | settle sent --failed | POST /v1/messages/sent/settle {"fate":"failed"}
export | {} | queue --csv | GET /v1/messages.csv
export_numbers | {"filter":{"to":"5678"}} | queue --csv --reveal --to 5678 | GET /v1/messages.csv?reveal&to=5678 | /list?q=5678
resend | {"messages":["sent"]} | resend sent | POST /v1/messages/sent/resend | /resend?id=sent
handled | {"messages":["sent"]} | handled sent |  | /handled?id=sent
handled | {"messages":["nothing"]} | handled nothing |  | /handled?id=nothing
change | {"action":"release","held":{"over_limit":"total"}} | release --over-limit total | POST /v1/limits/total/release
pause | {"note":"why"} | pause --note why | POST /v1/destinations/ALL/pause {"note":"why"} | /stop note=why
pause | {"destination":"gateway"} | pause gateway | POST /v1/destinations/gateway/pause | /stop?to=gateway
pause | {"destination":"nothing"} | pause nothing | POST /v1/destinations/nothing/pause | /stop?to=nothing
switch_all_servers | {"pause":true,"note":"why"} | pause --all-servers --note why | POST /v1/destinations/ALL/pause-all-servers {"note":"why"} | /stop?servers=all note=why
switch_all_servers | {"pause":false} | resume --all-servers | POST /v1/destinations/ALL/resume-all-servers | /start servers=all
resume | {} | resume | POST /v1/destinations/ALL/resume | /start
resume | {"destination":"gateway"} | resume gateway | POST /v1/destinations/gateway/resume | /start?to=gateway
preview_list | {"file":"","options":{"batch":"flu","text":"Hi"}} | send /dev/null --batch flu --text Hi | POST /v1/batches?batch=flu&text=Hi
send_list | {"list":{"file":"","options":{"batch":"flu","text":"Hi"}},"confirmation":"x"} | send /dev/null --batch flu --text Hi --confirm x | POST /v1/batches?batch=flu&text=Hi&confirm=x
probe | {"destination":"gateway"} |  | POST /v1/destinations/gateway/probe
enqueue | {"messages":[{"dedup_key":"new","kind":"K","recipient":"1","payload":{}}]} | enqueue --key new --kind K --to 1 --payload {} | POST /v1/messages {"dedup_key":"new","kind":"K","recipient":"1","payload":{}}
enqueue | {"messages":[{"dedup_key":"new","kind":"K","recipient":"2","payload":{}}]} | enqueue --key new --kind K --to 2 --payload {} | POST /v1/messages {"dedup_key":"new","kind":"K","recipient":"2","payload":{}}
enqueue | {"messages":[{"dedup_key":"","kind":"K","recipient":"1","payload":{}}]} | enqueue --key= --kind K --to 1 --payload {} | POST /v1/messages {"dedup_key":"","kind":"K","recipient":"1","payload":{}}
add_opt_outs | {"recipients":["01012345678"]} | suppress add 01012345678 | POST /v1/opt-outs {"recipients":["01012345678"]}
import_opt_outs | {"recipients":["01012345678"]} | suppress add 01012345678 | POST /v1/opt-outs {"recipients":["01012345678"]} | /opt-outs/add number=01012345678
remove_opt_outs | {"recipients":["010-1234-5678"]} | suppress remove 010-1234-5678 | POST /v1/opt-outs/remove {"recipients":["010-1234-5678"]}
follow_source | {"name":"shop","path":"FOLDER/shop.db"} | source add shop FOLDER/shop.db --follow
add_source | {"name":"shop","path":"FOLDER/nothing.db"} | source add shop FOLDER/nothing.db
add_source | {"name":"shop","path":"FOLDER/shop.db"} | source add shop FOLDER/shop.db
add_source | {"name":"shop","path":"FOLDER/shop.db","table":"sms"} | source add shop FOLDER/shop.db --table sms
remove_source | {"name":"shop"} | source remove shop | 
settle_from_list | {"file":"b3ctdW5rbm93bg==","assume_sent":true} | settle --from FOLDER/list.csv --assume-sent | POST /v1/settlements {"file":"b3ctdW5rbm93bg==","assume_sent":true} | /reconcile assume_sent=on&file_base64=b3ctdW5rbm93bg&confirm=yes
erase | {"to":"01000000001","confirm":true} | erase --to 01000000001 --yes | POST /v1/erasures {"to":"01000000001","confirm":true} | /erase number=01000000001&confirm=yes
revoke_logins | {"ids":["nothing"]} | logins revoke nothing
adopt | {} | adopt | 
purge | {} | purge | 
"#;

/// A line of these tables.
type Case = [&'static str; 5];

fn cases(table: &'static str) -> impl Iterator<Item = Case> {
    table.lines().filter(|line| !line.is_empty()).map(|line| {
        let mut parts = line.split('|').map(str::trim);
        std::array::from_fn(|_| parts.next().unwrap_or_default())
    })
}

/// Only commands ask these: `check` adds what it finds by itself, and `page` prints a link that
/// works once.
const COMMANDS_ALONE: [&str; 32] = [
    "forget_refusals",
    "find_in_other_sources",
    "opt_out_job",
    "why_stopped",
    "note_unused",
    "accept_unused",
    "enqueue_job",
    "preview_job",
    "preview_list_job",
    "preview_list_or_ask",
    "replace",
    "look_at_names",
    "send_job",
    "remove_job",
    "change_new_job",
    "account_for_period",
    "steps_before_adopt",
    "check_source_name",
    "application_files",
    "begin_contact",
    "follow_contact",
    "reload",
    "adopt_moved",
    "release_restored",
    "migrate",
    "migration_script",
    "import_keys",
    "preview_enqueue",
    "reassign",
    "check",
    "try_alerts",
    "page",
];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Way {
    Function,
    Command,
    Api,
    Page,
}
use Way::*;

/// An agent that takes messages over and sends none, in this process.
struct Here {
    operator: Arc<Operator>,
    cookie: String,
    running: Option<(Agent, Server)>,
    world: World,
}

impl Here {
    fn new() -> Self {
        Self::with("")
    }

    /// With further settings.
    fn with(settings: &str) -> Self {
        let world = World::with(settings);
        let file = world.path("onceward.toml");
        let settings = std::fs::read_to_string(&file).expect("read");
        world.write("shop.db", "");
        world.write("list.csv", "ow-unknown");
        world.write(
            "onceward.toml",
            &settings.replace("[listen]\n", "[listen]\nhttp = '127.0.0.1:0'\n"),
        );
        let settings = Arc::new(Settings::load(&file).expect("sound"));
        let agent = Agent::start(&settings, false).expect("starts");
        let operator = Arc::new(Operator::new(
            settings.clone(),
            Some(agent.dispatcher().clone()),
        ));
        let server = Server::start(&settings.listen, operator.clone()).expect("listens");
        let mut here = Self {
            operator,
            cookie: String::new(),
            running: Some((agent, server)),
            world,
        };
        here.fill();
        let link = here.world.command(&["page"]).out;
        let (_, head, _) = here.http(
            "GET",
            &format!("/login/{}", between(&link, "/login/", "\n")),
            "",
        );
        here.cookie = between(&head, "Set-Cookie: ", ";").to_owned();
        here
    }

    /// A message in each state that people care about. All came days ago, so that no answer changes
    /// from one second to the next.
    fn fill(&self) {
        let now_ms = self.world.now_ms();
        let (past, future) = (
            (now_ms - 200_000_000).to_string(),
            (now_ms + 200_000_000).to_string(),
        );
        let messages = [
            ("waits", Status::Pending, "K"),
            ("later", Status::Pending, "K"),
            ("held", Status::Held, "K"),
            ("held too", Status::Held, "RARE"),
            ("parked", Status::Parked, "K"),
            ("unknown", Status::Error, "K"),
            ("unclear", Status::Error, "K"),
            ("sent", Status::Sent, "K"),
            ("lost", Status::Sent, "RARE"),
            ("failed", Status::Failed, "K"),
        ];
        for (key, _, kind) in messages {
            self.world.insert_with(
                key,
                &[
                    ("message_id", &format!("'ow-{}'", key.replace(' ', "-"))),
                    ("kind", &format!("'{kind}'")),
                    (
                        "recipient",
                        if kind == "K" {
                            "'010-1234-5678'"
                        } else {
                            "'01000000001'"
                        },
                    ),
                    ("created_at_ms", &past),
                    (
                        "not_before_ms",
                        if key == "later" { &future } else { &past },
                    ),
                ],
            );
        }
        wait("they are taken over", || {
            self.world.count("PENDING") == messages.len() as i64
        });
        self.operator
            .write(move |turn| {
                for (id, (_, status, _)) in (1..).zip(messages) {
                    if status != Status::Pending {
                        turn.move_on(
                            id,
                            Status::Pending,
                            status,
                            Some("TEST: as a test wants it"),
                        )?;
                    }
                }
                turn.execute(
                    "UPDATE inbox SET delivery = 'UNDELIVERED' WHERE dedup_key = 'lost'",
                    [],
                )
            })
            .expect("written");
        wait("the outbox has heard", || {
            self.world.told("ow-failed") == "FAILED"
        });
    }

    /// Status, head and body of an answer.
    fn http(&self, method: &str, path: &str, body: &str) -> (u16, String, String) {
        let mut stream = UnixStream::connect(self.world.path("socket")).expect("it listens");
        let (cookie, length) = (&self.cookie, body.len());
        let head = format!(
            "Host: localhost\r\nCookie: {cookie}\r\nConnection: close\r\nContent-Length: {length}"
        );
        stream
            .write_all(format!("{method} {path} HTTP/1.1\r\n{head}\r\n\r\n{body}").as_bytes())
            .expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        let answer = answer.replace("&#x2f;", "/"); // as browsers read it
        let (head, body) = answer.split_once("\r\n\r\n").expect("a body");
        (
            head[9..12].parse().expect("a status"),
            head.to_owned(),
            body.to_owned(),
        )
    }

    /// Asks in one way. The status is that of HTTP, whatever the way; for an empty way the function
    /// stands in.
    fn ask(&self, way: Way, case: &Case, acts: bool) -> (u16, String) {
        let [name, function, command, api, page] = *case;
        let here =
            |text: &str| text.replace("FOLDER", &self.world.folder.path().display().to_string());
        let done = match way {
            Command if !command.is_empty() => {
                let arguments: Vec<String> = command
                    .split(' ')
                    .map(|word| here(word).replace('+', " "))
                    .collect();
                let done = self
                    .world
                    .command(&arguments.iter().map(String::as_str).collect::<Vec<_>>());
                (http_status(done.code), done.out)
            }
            Api if !api.is_empty() => {
                let mut parts = api.splitn(3, ' ');
                let mut part = || parts.next().unwrap_or_default();
                let (status, _, body) = self.http(part(), part(), part());
                (status, body)
            }
            Page if !page.is_empty() => {
                let (path, filled_in) = page.split_once(' ').unwrap_or((page, ""));
                let (status, _, html) = self.http("GET", path, "");
                if acts && status == 303 {
                    // Nothing is left to ask, so only an older form can try the action.
                    self.submit(path, &self.http("GET", "/logout", "").2, filled_in)
                } else if acts && status == 200 {
                    self.submit(path, &html, filled_in)
                } else {
                    (status, html)
                }
            }
            _ => match self
                .operator
                .answer(name, here(function).as_bytes(), "somebody")
            {
                Ok(answer) => {
                    let answer = String::from_utf8(answer).expect("text");
                    (
                        status_of(&serde_json::from_str(&answer).expect("JSON")),
                        answer,
                    )
                }
                Err(refusal) => (refusal.kind.codes().1, String::new()),
            },
        };
        (
            if matches!(done.0, 201 | 303) {
                200
            } else {
                done.0
            },
            done.1,
        )
    }

    /// Sends the first form of a page, with what a person fills in. Without an action it goes to
    /// the page's own address.
    fn submit(&self, path: &str, html: &str, filled_in: &str) -> (u16, String) {
        let form = between(html, "method=\"post\"", "</form>");
        let action = form
            .strip_prefix(" action=\"")
            .and_then(|rest| rest.split('"').next());
        let action = action.unwrap_or(path).replace("&amp;", "&");
        let mut body = filled_in.to_owned();
        for hidden in form.split("type=\"hidden\" name=\"").skip(1) {
            let (name, rest) = hidden.split_once('"').expect("a name");
            body += &format!("&{name}={}", between(rest, "value=\"", "\""));
        }
        let (status, _, html) = self.http("POST", &action, &body);
        (status, html)
    }

    /// Everything that people can change.
    fn state(&self) -> String {
        let all = |database, sql| self.world.ask::<String>(database, sql).unwrap_or_default();
        wait("all is taken over", || {
            all(
                "outbox",
                "SELECT concat((SELECT count(*) FROM outbox WHERE status LIKE 'P%ING') + (SELECT count(*) FROM outbox_conflict))",
            ) == "0"
        });
        [
            all("inbox", "SELECT group_concat(concat_ws(' ', dedup_key, status, substr(reason, 1, instr(reason, ':')), iif(due_ms > unixepoch() * 1000 + 60000, 'later', '')), '\n') FROM inbox"),
            all("inbox", "SELECT group_concat(concat_ws(' ', did, iif(did IN ('PAGE', 'CORRECT'), '', target), before, after, note), '\n') FROM audit"),
            all("inbox", "SELECT group_concat(name || (paused_at_ms > 0) || coalesce(paused_note, '')) FROM destination WHERE paused_at_ms > 0"),
            all("inbox", "SELECT group_concat(name) FROM source"),
            all("outbox", "SELECT group_concat(recipient) FROM suppress"),
        ]
        .join("\n")
        .replace(&self.world.folder.path().display().to_string(), "FOLDER")
    }
}

impl Drop for Here {
    fn drop(&mut self) {
        let (agent, server) = self.running.take().expect("it runs");
        agent.stop();
        server.stop();
    }
}

/// What an exit code is in HTTP.
fn http_status(code: i32) -> u16 {
    use Kind::*;
    let kinds = [
        No,
        Usage,
        BadData,
        NotFound,
        Unavailable,
        CannotCreate,
        Io,
        TryAgain,
        NotPermitted,
        Settings,
    ];
    let found = kinds
        .iter()
        .map(|kind| kind.codes())
        .find(|(known, _)| i32::from(*known) == code);
    if code == 0 {
        200
    } else {
        found.expect("a code of ours").1
    }
}

/// A function answers for many messages at once; this is what became of the first.
fn status_of(answer: &Value) -> u16 {
    let refused = &answer["refused"][0];
    match answer["messages"][0]["result"].as_str() {
        Some("other_content") => 409,
        Some("bad") => 422,
        _ if refused["unknown"] == true => 404,
        _ if refused.is_object() => 409,
        _ if answer["bad"][0].is_array() => 422,
        _ => 200,
    }
}

/// The text between these two.
fn between<'a>(text: &'a str, begin: &str, end: &str) -> &'a str {
    let rest = text
        .split_once(begin)
        .unwrap_or_else(|| panic!("no {begin} in {text}"))
        .1;
    rest.split_once(end).expect("an end").0
}

/// Whether a page shows the messages of a list, offers what can be done with a message, and counts
/// what waits.
fn page_shows(html: &str, name: &str, answer: &Value) -> bool {
    let list = |name: &str| answer[name].as_array().cloned().unwrap_or_default();
    match name {
        "queue" => {
            let links = html.split("href=\"/message?").skip(1).map(|link| {
                let link = link.split('"').next().unwrap_or_default();
                link.split("id=")
                    .nth(1)
                    .unwrap_or_default()
                    .split('&')
                    .next()
                    .unwrap_or_default()
            });
            links.eq(list("messages").iter().map(|one| {
                one["message_id"]
                    .as_str()
                    .unwrap_or_default()
                    .replace('-', "%2D")
            }))
        }
        "show" => [
            "hold",
            "cancel",
            "reschedule",
            "release",
            "settle",
            "resend",
        ]
        .iter()
        .all(|action| {
            let is_offered = html
                .replace("/now?", "/release?")
                .contains(&format!("=\"/{action}"));
            is_offered
                == list("you_can")
                    .iter()
                    .any(|choice| choice["action"] == *action)
        }),
        _ => {
            let total = &answer["total"];
            let troubled: u64 = list("problems")
                .iter()
                .filter_map(|problem| problem["count"].as_u64())
                .sum();
            html.contains(&format!(">{} wait", total["waiting"]))
                && html.contains(&format!(">{troubled} messages need attention."))
                && answer
                    .to_string()
                    .contains(&format!(" {troubled} need attention."))
        }
    }
}

/// An answer as JSON; of metrics only the lines that do not change all the time.
fn parsed(answer: &str) -> Value {
    match serde_json::from_str(answer) {
        Ok(Value::String(metrics)) => parsed(&metrics),
        Ok(mut json) => {
            // A notice begins at the time of the question until the agent stores it, which can take
            // a minute.
            let problems = json
                .get_mut("problems")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten();
            problems
                .filter(|one| one["severity"] == "notice")
                .for_each(|problem| problem["since_ms"] = Value::Null);
            json
        }
        Err(_) => answer
            .lines()
            .filter(|line| !line.contains("_bytes") && !line.contains("_age_"))
            .collect(),
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_question_has_one_answer_whichever_way_it_is_asked() {
    // Another agent has some messages to the same customer, and one waits for any agent.
    let server = crate::postgres::Server::start();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, message_id, created_at_ms, status, claimed_by, updated_at_ms)
         VALUES ('elsewhere', 'K', '01012345678', '{}', 'ow-elsewhere', 1, 'SENT', 'web2:/state:1:shop', 2),
                ('unknown-elsewhere', 'K', '+82 10 1234 5678', '{}', 'ow-unknown-elsewhere', 1, 'ERROR', 'web2:/state:1:shop', 2),
                ('nowhere-yet', 'K', '010-1234-5678', '{}', 'ow-nowhere-yet', 1, 'PENDING', NULL, NULL)",
    );
    let here = Here::with(&crate::postgres::Server::settings(server.port));
    for case in cases(QUESTIONS) {
        let (status, answer) = here.ask(Function, &case, false);
        let answer = parsed(&answer);
        if case[1].contains("\"to\"") {
            assert!(
                answer.to_string().matches("elsewhere\"").count() >= 4,
                "all are there: {answer}"
            );
        }
        for (way, text) in [(Command, case[2]), (Api, case[3]), (Page, case[4])] {
            let found = here.ask(way, &case, false);
            assert_eq!(found.0, status, "{text}: {}", found.1);
            match way {
                _ if status != 200 => {}
                Page if !text.is_empty() => {
                    assert!(
                        page_shows(&found.1, case[0], &answer),
                        "{text}: {}\n{answer}",
                        found.1
                    )
                }
                _ => assert_eq!(parsed(&found.1), answer, "{text}"),
            }
        }
    }
}

#[test]
fn an_action_does_the_same_whichever_way_it_is_done() {
    let run = |way| -> Vec<(u16, String)> {
        let here = Here::new();
        cases(ACTIONS)
            .map(|case| (here.ask(way, &case, true).0, here.state()))
            .collect()
    };
    let expected = run(Function);
    for way in [Command, Api, Page] {
        for ((case, (status, state)), found) in cases(ACTIONS).zip(&expected).zip(run(way)) {
            assert_eq!(found.0, *status, "{way:?}: {case:?}");
            assert!(
                found.1 == *state,
                "{way:?}, {case:?}:\n{}\ninstead of\n{state}",
                found.1
            );
        }
    }
}

#[test]
fn no_request_is_left_out() {
    let known: Vec<&str> = cases(QUESTIONS)
        .chain(cases(ACTIONS))
        .map(|case| case[0])
        .chain(COMMANDS_ALONE)
        .collect();
    let left: Vec<_> = REQUESTS
        .iter()
        .filter(|name| !known.contains(name))
        .collect();
    assert!(left.is_empty(), "add {left:?} to the tables");
}
