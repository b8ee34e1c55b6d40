//! Root's commands on a system where the package has created the user `onceward`.

use crate::namespace;

#[test]
#[ignore = "needs root and mount namespaces"]
fn the_demo_works() {
    namespace::run("onceward demo --dir kept; onceward --config kept/onceward.toml queue");
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn a_trial_folder_works_wherever_it_is() {
    namespace::run(
        "mkdir -m 700 home
         install -d -o onceward prepared
         for folder in trial home/trial prepared; do
           onceward init --dir $folder
           export ONCEWARD_CONFIG=$folder/onceward.toml
           start; onceward check; stop
         done
         test $(stat -c %U prepared/state) = onceward",
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn the_default_installation_belongs_to_the_service_whatever_the_umask() {
    namespace::run(
        r#"umask 077
           onceward init
           install -d -o onceward /run/onceward
           start; onceward check; stop
           test -z "$(find /var/lib/onceward* ! -user onceward)""#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn one_message_has_the_whole_remedy_for_a_new_secret_file() {
    namespace::run(
        r#"onceward init
           install -d -o onceward /run/onceward
           sed -i "s/file:bizppurio.password/file:new/; s/127.0.0.1:7790/$VENDOR/" /etc/onceward/onceward.toml
           for mode in 644 600; do
             rm -f /etc/onceward/new; echo secret > /etc/onceward/new; chmod $mode /etc/onceward/new
             if onceward check > said; then exit 1; fi
             remedy=$(sed -n 's/.*; run: //p' said | sed 's/sudo //g')
             sh -ec "$remedy"
             test "$(stat -c '%U %a' /etc/onceward/new)" = 'onceward 600'
           done
           start; onceward check; stop"#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn init_gives_the_service_the_secrets_in_the_settings_folder_and_nothing_else() {
    namespace::run(
        r#"mkdir -p /etc/onceward/more /etc/other
           (cd /etc/onceward
            for file in key hook more/token unnamed ../other/a ../other/b ../other/c ../other/d ../other/e; do
              install -m 600 -o 1234 /dev/null $file
            done
            ln -s ../other/a link; ln -s ../other folder; ln ../other/c hard
            cat > onceward.toml <<END
[[destination]]
name = 'gateway'
type = 'http'
url = 'http://127.0.0.1:1/send'
headers = { Key = 'file:key', A = 'file:link', B = 'file:folder/b', C = 'file:hard', D = 'file:../other/d', E = 'file:/etc/other/e' }
[listen]
token = 'file:/etc/onceward/more/token'
[alert]
webhook = 'file:hook'
heartbeat = 'file:missing'
END
           )
           onceward init > said
           test "$(find /etc -user onceward | sort | xargs)" = '/etc/onceward/hook /etc/onceward/key /etc/onceward/more/token'
           test $(grep -c 'keeps its owner' said) = 5"#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn the_audit_log_names_the_caller() {
    let backup = tempfile::tempdir().unwrap();
    namespace::run(&format!(
        r#"onceward init
           install -d -o onceward /run/onceward
           act() {{ onceward pause; SUDO_USER=admin onceward resume; SUDO_USER= onceward pause; onceward resume; }}
           act; start; act; stop
           onceward backup '{}'"#,
        backup.path().display()
    ));
    let inbox = rusqlite::Connection::open(backup.path().join("inbox.db")).unwrap();
    let names: String = inbox
        .query_row(
            "SELECT group_concat(who ORDER BY id) FROM audit",
            [],
            |row| row.get(0),
        )
        .unwrap();
    assert_eq!(names, "root,admin,root,root,root,admin,root,root");
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn root_can_import_files_that_only_root_can_read() {
    namespace::run(
        r#"onceward init
           umask 077
           echo 010-0000-2001 > list.csv
           echo '{"dedup_key":"k","kind":"K","recipient":"01000002001","payload":{"type":"sms","content":{"sms":{"message":"a"}}}}' > lines
           onceward suppress import list.csv
           onceward enqueue lines"#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn a_service_that_would_not_start_at_boot_is_told_to_enable_it() {
    // packaging/test-branch has the real systemctl.
    namespace::run(
        r#"systemd_says() { printf '#!/bin/sh\n[ $1 = is-active ] && echo %s || echo %s' $1 $2 > bin/systemctl; chmod 755 bin/systemctl; }
           warnings() { onceward check | grep -c 'warning .*sudo systemctl enable onceward`'; }
           onceward init
           install -d -o onceward /run/onceward
           start
           systemd_says active disabled; test $(warnings) = 1
           systemd_says active enabled-runtime; test $(warnings) = 1
           systemd_says active enabled; test $(warnings) = 0
           systemd_says inactive disabled; test $(warnings) = 0
           stop
           onceward status --json | grep 'systemctl enable --now onceward'"#,
    );
}
