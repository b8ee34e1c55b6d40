//! A busy machine does not make a browser test fail.

use std::collections::BTreeSet;

use super::Browser;

const PAGE: &str = "data:text/html,<button onclick='clicks++'>Go</button><script>clicks=0</script>";

/// The nice values of all descendants of that process.
fn nice_values(parent: u32) -> BTreeSet<i32> {
    let of_child = |process: std::fs::DirEntry| {
        let id = process.file_name().to_str()?.parse().ok()?;
        let stat = std::fs::read_to_string(process.path().join("stat")).ok()?;
        let (_, after_name) = stat.rsplit_once(") ")?;
        let fields: Vec<&str> = after_name.split(' ').collect();
        let (its_parent, nice) = (fields[1], fields[16]);
        if its_parent.parse() != Ok(parent) {
            return None;
        }

        let mut values = nice_values(id);
        values.insert(nice.parse().expect("a number"));
        Some(values)
    };
    let processes = std::fs::read_dir("/proc").expect("the processes");
    processes.flatten().filter_map(of_child).flatten().collect()
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn every_process_of_the_browser_keeps_the_priority_of_the_test() {
    let own = rustix::process::getpriority_process(None).expect("a priority");

    let browser = Browser::start();
    browser.open(PAGE);

    assert_eq!(nice_values(browser.driver.id()), [own].into());
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_script_may_outlast_the_default_limit_of_the_driver() {
    let browser = Browser::start();

    let answer = browser.ask("new Promise(done => setTimeout(done, 31000, 'finished'))");

    assert_eq!(answer, "finished");
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn the_page_waits_for_a_slow_answer() {
    let browser = Browser::start();
    browser.open(PAGE);

    let is_aborted = browser
        .ask("(request => request.abort() ?? request.signal.aborted)(new AbortController())");

    assert_eq!(is_aborted, false);
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_button_that_is_replaced_after_it_was_found_is_clicked_once() {
    let browser = Browser::start();
    browser.open(PAGE);

    // `wait_until_loaded` calls `Boolean` between finding an element and clicking on it.
    browser.ask(
        "void (Boolean = (original => value => {
            Boolean = original;
            document.body.innerHTML += '<p>Refreshed';
            return original(value);
        })(Boolean))",
    );
    browser.click("button");

    assert!(browser.is("document.querySelector('p')"));
    assert_eq!(browser.ask("clicks"), 1);
}
