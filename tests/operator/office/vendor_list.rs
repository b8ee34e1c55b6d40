//! `settle --from`.

use std::time::Duration;

use super::{run, unknown};
use crate::support::{Done, World, wait};

#[must_use]
fn settle(world: &World, list: &str, flags: &[&str]) -> Done {
    let path = world.path("list.csv");
    std::fs::write(&path, encoding_rs::EUC_KR.encode(list).0).unwrap();
    world.command(&[&["settle", "--from", path.to_str().unwrap()], flags].concat())
}

#[test]
fn only_an_intact_id_settles_and_a_listed_id_is_never_sent_again() {
    let world = World::new();
    let keys = [
        "fallback", "failed", "theirs", "coded", "requeued", "rounded", "absent",
    ];
    for (index, key) in keys.iter().enumerate() {
        unknown(&world, key, &format!("0105555000{index}"));
    }
    let references = "UPDATE inbox SET vendor_ref = CASE dedup_key WHEN 'theirs' THEN 'M77' WHEN 'absent' THEN '123456789012345000' END";
    world.open("inbox").execute(references, []).unwrap();
    let resend = |id| {
        world
            .command(&["settle", id, "--not-sent", "--note", "asked"])
            .code
    };
    world.outwait_requests();
    assert_eq!(resend("ow-requeued"), 0);
    let seoul = jiff::tz::TimeZone::get("Asia/Seoul").unwrap();
    let now = onceward::internal::clock::local(world.now_ms(), &seoul)
        .strftime("%F %T")
        .to_string();
    let list = format!(
        "발송 내역\n메시지 ID,수신번호,발송일시,결과\now-fallback,,,실패\now-fallback,,,성공\now-fallback,,,실패
         ow-failed,,,전송 실패\now-failed,,,전송 실패\nM77,,,성공\now-coded,,,4400\now-requeued,,,성공
         1.23457E+17,1055550005,{now},성공\n123456789012345000,010-5555-0006,2020-01-01 09:00,성공"
    );
    let statuses = || keys.map(|key| world.status(&format!("ow-{key}")));
    let before = statuses();
    let preview = settle(&world, &list, &["--dry-run", "--json"]);
    let preview: serde_json::Value = serde_json::from_str(&preview.out).expect(&preview.error);
    let findings = preview["matches"]
        .as_array()
        .unwrap()
        .iter()
        .map(|one| &one["finding"]);
    assert_eq!(
        Vec::from_iter(findings),
        ["sent", "failed", "sent", "unclear", "sent", "proposed"]
    );
    assert_eq!([&preview["absent"], &preview["mangled_ids"]], [1, 2]);
    assert_eq!(statuses(), before);

    assert_eq!(settle(&world, &list, &[]).code, 65);
    assert_eq!(
        statuses(),
        ["SENT", "FAILED", "SENT", "ERROR", "SENT", "ERROR", "ERROR"]
    );
    assert_eq!(resend("ow-coded"), 1);
    assert_eq!(settle(&world, &list, &["--failed-values", "4400"]).code, 0);
    assert_eq!(world.told("ow-coded"), "FAILED");
}

#[test]
fn a_wrong_file_a_wrong_flag_or_a_proposal_changes_nothing() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    let ours = run(&world, &["queue", "--csv"]).replace('\u{feff}', "");
    for list in ["", "name\nKim", &ours] {
        assert_eq!(settle(&world, list, &[]).code, 65, "{list}");
    }
    assert_eq!(
        settle(&world, "ow-a", &["--result-column", "missing"]).code,
        65
    );
    assert_eq!(settle(&world, "ow-a", &["--not-sent"]).code, 64);
    assert_eq!(
        world.command(&["settle", "ow-a", "--sent", "--json"]).code,
        64
    );
    assert!(
        settle(&world, "to,time\n010-5555-0000,46381.6", &[])
            .out
            .contains("1 proposed")
    );
    world.outwait_requests();
    run(
        &world,
        &[
            "settle",
            "ow-a",
            "--not-sent",
            "--note",
            "it was in none of these lists",
        ],
    );
}

#[test]
fn a_result_that_its_remark_contradicts_settles_nothing() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    for (result, status) in [
        ("완료(실패)", "ERROR"),
        ("실패(대체발송 성공)", "ERROR"),
        ("실패(결번)", "FAILED"),
    ] {
        let code = if status == "ERROR" { 65 } else { 0 };
        settle(&world, &format!("메시지 ID,결과\now-a,{result}"), &[]).exited(code);
        assert_eq!(world.status("ow-a"), status, "{result}");
    }
}

#[test]
fn a_list_without_a_result_column_needs_a_choice() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    unknown(&world, "b", "01055550001");
    let list = "refkey,phone,error\now-a,01055550000,invalid number";
    assert_eq!(settle(&world, list, &[]).code, 65);
    assert_eq!(world.status("ow-a"), "ERROR");
    settle(
        &world,
        list,
        &[
            "--result-column",
            "error",
            "--failed-values",
            "invalid number",
        ],
    )
    .exited(0);
    settle(&world, "ow-b", &["--assume-sent"]).exited(0);
    assert_eq!(
        [world.status("ow-a"), world.status("ow-b")],
        ["FAILED", "SENT"]
    );
}

#[test]
fn result_codes_are_those_of_the_messages_own_vendor() {
    let world = World::with(super::BIZ);
    let keys = ["a", "b", "c"];
    keys.iter()
        .for_each(|key| unknown(&world, key, "01055550000"));
    world
        .open("inbox")
        .execute(
            "UPDATE inbox SET destination = 'biz' WHERE dedup_key <> 'c'",
            [],
        )
        .unwrap();
    settle(
        &world,
        "refkey,result\now-a,4100\now-b,4410\now-c,4100",
        &[],
    )
    .exited(65);
    assert_eq!(
        keys.map(|key| world.status(&format!("ow-{key}"))),
        ["SENT", "FAILED", "ERROR"]
    );
}

#[test]
fn a_result_that_its_counts_contradict_settles_nothing() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    for (headings, cells, status) in [
        ("성공,실패", "완료,0,1", "ERROR"),
        ("성공 건수,실패 건수", "발송완료,0건,1건", "ERROR"),
        ("성공/실패", "완료,0/1", "ERROR"),
        ("Delivered,Failures", "failed,1,0", "ERROR"),
        ("성공,실패", "완료,1,0", "SENT"),
    ] {
        let code = if status == "ERROR" { 65 } else { 0 };
        settle(
            &world,
            &format!("메시지 ID,상태,{headings}\now-a,{cells}"),
            &[],
        )
        .exited(code);
        assert_eq!(world.status("ow-a"), status, "{cells}");
    }
}

/// The ROW column for the only message, or nothing if it is not in the list.
fn rows_named(world: &World, list: &str) -> String {
    let done = settle(world, list, &["--dry-run"]);
    done.exited(0);
    let Some((_, rest)) = done.out.split_once(" proposed  ") else {
        assert!(done.out.contains("1 not in the list"), "{}", done.out);
        return String::new();
    };
    rest.trim_start().split("  ").next().unwrap().to_owned()
}

fn in_seoul(world: &World) -> String {
    let seoul = jiff::tz::TimeZone::get("Asia/Seoul").unwrap();
    let now = onceward::internal::clock::local(world.now_ms(), &seoul);
    now.strftime("%F %T").to_string()
}

#[test]
fn only_a_readable_send_time_rules_a_row_out() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    let now = in_seoul(&world);

    for (headings, cells, rows) in [
        ("발송일시", "2020-01-01 09:00", ""),
        ("Sent at", "2020-01-01 09:00", ""),
        ("time", "20200101090000", ""),
        ("발송일자,발송시간", "2020-01-01,09:00", ""),
        ("발송일시,예약일시", "2020-01-01 09:00,NOW", ""),
        ("요청일시,발송일시", "NOW,2020-01-01 09:00", "2"),
        ("발송일시,예약일시", "27.01.02 21:07,2031-02-03 14:00", "2"),
        ("발송일시,내용", ",2031-02-03 14:00", "2"),
        ("발송일시", "2020-01-01 00:00:00", "2"),
        ("발송일시(UTC)", "2020-01-01 09:00", "2"),
        ("수신일시", "2020-01-01 09:00", "2"),
        ("time,처리일시", "2020-01-01 09:00,", "2"),
        ("날짜,시간,발송", "2020-01-01,09:00,27/1/2 9:30", "2"),
    ] {
        let list = format!("{headings},수신번호,결과\n{cells},010-5555-0000,성공");
        assert_eq!(
            rows_named(&world, &list.replace("NOW", &now)),
            rows,
            "{list}"
        );
    }
}

#[test]
fn neither_a_column_of_names_nor_a_mask_hides_a_number() {
    let world = World::new();
    unknown(&world, "a", "01055550000");

    for (headings, cells, rows) in [
        ("수신자,휴대전화", "이영희,010-5555-0000", "2"),
        ("Recipient,Number", "Kim,+82 10 5555 0000", "2"),
        ("수신번호,회신", "010-5555-0001,010-5555-0000", ""),
        ("수신번호,접수", "010-****-0000,20200101090000", "2"),
        ("수신번호,접수", "010-5555-00**,20200101090000", "2"),
        ("수신번호,접수", "010-****-0001,20200101090000", ""),
        ("수신번호,접수", "8.2106E+11,20200101090000", "2"),
        ("상대,접수", "8.21E+11,20200101090000", "2"),
        ("msgid,상대", "1.23457E+11,010-5555-0001", ""),
    ] {
        let list = format!("{headings},결과\n{cells},성공");
        assert_eq!(rows_named(&world, &list), rows, "{list}");
    }
}

#[test]
fn rounded_numbers_do_not_crowd_out_the_row_with_the_number() {
    let world = World::new();
    unknown(&world, "a", "01055550000");

    let others = "1.23457E+11,010-5555-0001,성공\n".repeat(7);
    let list = format!("일련,상대,결과\n{others}1.23457E+11,010-5555-0000,성공");
    let rows = rows_named(&world, &list);
    assert!(rows.starts_with('9'), "{rows}");
}

#[test]
fn a_row_above_the_headings_is_proposed_and_one_at_another_time_is_counted() {
    let world = World::new();
    unknown(&world, "a", "01055550000");

    let list = "010-5555-0000,성공\n수신번호,결과\n010-5555-0001,성공";
    assert_eq!(rows_named(&world, list), "1");

    for (number, is_warned) in [("010-5555-0000", true), ("010-5555-0001", false)] {
        let list = format!("수신번호,발송일시,결과\n{number},2020-01-01 09:00,성공");
        let said = settle(&world, &list, &[]).text();
        assert_eq!(said.contains("at other times"), is_warned, "{said}");
    }
}

#[test]
fn every_row_that_could_be_the_message_is_named_or_counted() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    let list = |rows: usize, last: &str| {
        let unreadable = ",26.12.14 09:30,010-5555-0000,성공\n".repeat(rows);
        format!("refkey,발송일시,수신번호,결과\n{unreadable}{last}")
    };

    assert_eq!(rows_named(&world, &list(2, "")), "2, 3");
    assert_eq!(rows_named(&world, &list(8, "")), "2, 3, 4, 5, 6 and 3 more");
    let timed = format!(",{},010-5555-0000,실패", in_seoul(&world));
    assert_eq!(
        rows_named(&world, &list(5, &timed)),
        "7, 2, 3, 4, 5 and 1 more"
    );

    for (last, named, more) in [("", 4, 3), ("ow-a,,,성공", 0, 0)] {
        let done = settle(&world, &list(8, last), &["--dry-run", "--json"]);
        let answer: serde_json::Value = serde_json::from_str(&done.out).unwrap();
        let [one] = &answer["matches"].as_array().unwrap()[..] else {
            panic!("{answer}");
        };
        assert_eq!(one["other_rows"].as_array().unwrap().len(), named);
        assert_eq!(one["more_rows"], more);
    }
}

#[test]
fn the_row_of_an_earlier_request_is_proposed_too() {
    let world = World::new();
    unknown(&world, "a", "01055550000");
    let first = in_seoul(&world);

    world.skip(Duration::from_secs(3_600));
    world.faults(&["reset"]);
    run(&world, &["settle", "ow-a", "--not-sent", "--note", "asked"]);
    let _agent = world.start();
    wait("it is unknown again", || world.status("ow-a") == "ERROR");

    let list = format!("발송일시,수신번호,결과\n{first},010-5555-0000,성공");
    assert_eq!(rows_named(&world, &list), "2");
}

#[test]
fn another_customers_message_explains_no_row_with_a_rounded_cell() {
    let world = World::new();
    unknown(&world, "other", "01055550001");
    unknown(&world, "a", "01055550000");
    let first = in_seoul(&world);

    world.skip(Duration::from_secs(3_600));
    world.faults(&["reset"]);
    run(&world, &["settle", "ow-a", "--not-sent", "--note", "asked"]);
    let _agent = world.start();
    wait("it is unknown again", || world.status("ow-a") == "ERROR");

    for cells in ["1.23457E+11,010-5555-0000", "1,8.2106E+11"] {
        let list = format!("일련,상대,발송일시,결과\n{cells},{first},성공");
        let said = settle(&world, &list, &["--dry-run"]).text();
        assert!(said.contains("2 proposed, 0 not in the list"), "{said}");
    }
}
