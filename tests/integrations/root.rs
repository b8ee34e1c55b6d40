//! Root's commands on a system where the package has created the user `onceward`.

use crate::namespace;
use crate::support::manual;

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
fn the_chown_that_init_suggests_names_the_whole_path() {
    namespace::run(
        r#"onceward init
           install -D -m 600 /dev/null "/etc/other/shop's key"
           sed -i "s|file:bizppurio.password|file:/etc/other/shop's key|" /etc/onceward/onceward.toml
           onceward init | sed -n 's/.*read it: sudo //p' | sh
           test "$(stat -c %U "/etc/other/shop's key")" = onceward"#,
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

/// Defines `unit_says`, which sets what a stand-in for systemctl shows of the service.
const UNIT: &str = r#"unit_says() { printf '#!/bin/sh\nprintf "%%s\\n" %s' "$*" > bin/systemctl; chmod 755 bin/systemctl; }
    unit_says User=onceward Group=onceward DynamicUser=no
"#;

#[test]
#[ignore = "needs root and mount namespaces"]
fn a_new_uid_fails_check_until_its_commands_have_run_and_the_stranger_gets_no_secret() {
    namespace::run(
        &(UNIT.to_owned()
            + r#"onceward init
           sed -i s/54321/54322/g /etc/passwd /etc/group
           echo stranger:x:54321:54321::/:/bin/false >> /etc/passwd
           rm -r /etc/onceward
           onceward init 2> said
           grep 'belongs to stranger' said
           test $(stat -c %U /etc/onceward/bizppurio.password) = root

           sed -i "s/127.0.0.1:7790/$VENDOR/" /etc/onceward/onceward.toml
           chgrp 777 /var/lib/onceward/inbox
           if onceward check > said; then exit 1; fi
           if grep 'chown stranger' said; then exit 1; fi
           sh -ec "$(sed -n 's/.*, run: //p' said | sed 's/sudo //g')"

           test -z "$(find /var/lib/onceward* /etc/onceward/*.password ! -user onceward)"
           test "$(find /var/lib/onceward* ! -group onceward)" = /var/lib/onceward/inbox
           install -d -o onceward /run/onceward
           start; onceward check; stop

           chown 54321 /var/lib/onceward-witness
           chown 999 /etc/onceward/bizppurio.password
           if onceward check > said; then exit 1; fi
           if grep 'chown onceward .*password' said; then exit 1; fi
           grep 'onceward-witness belongs to stranger' said"#),
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn root_may_own_the_witness_folder_but_a_uid_without_an_account_may_not_own_the_state() {
    namespace::run(
        &(UNIT.to_owned()
            + r#"onceward init
           sed -i "s/127.0.0.1:7790/$VENDOR/" /etc/onceward/onceward.toml
           install -d -o root -g onceward -m 770 /var/lib/onceward-witness
           onceward check

           sed -i '1a id -un > /dev/null || exit 1' bin/systemctl
           chown -R 4242 /var/lib/onceward /etc/onceward/*.password
           if onceward check > said; then exit 1; fi
           grep 'belongs to uid 4242' said"#),
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn only_the_units_actual_user_and_the_default_state_directory_are_compared() {
    namespace::run(
        &(UNIT.to_owned()
            + r#"echo shop:x:1234:1234::/:/bin/false >> /etc/passwd
           install -d -o shop /var/lib/onceward /run/onceward trial
           unit_says User=shop Group=
           onceward init
           test $(stat -c %U /etc/onceward/bizppurio.password) = shop
           sed -i "s/127.0.0.1:7790/$VENDOR/" /etc/onceward/onceward.toml
           for unit in User=shop User=1234 User=root User= 'User=onceward DynamicUser=yes'; do
             unit_says $unit; onceward check
           done

           unit_says User=onceward
           start; onceward check > said; stop
           grep 'warning .*runs as onceward' said

           install -d -o shop trial/state
           onceward init --dir trial
           test $(stat -c %U trial/bizppurio.password) = shop"#),
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn the_services_user_restores_although_it_cannot_create_the_witness_folder() {
    namespace::run(
        r#"onceward init
           as_service() { setpriv --reuid=onceward --regid=onceward --clear-groups "$@"; }
           as_service onceward backup /var/lib/onceward/backup
           rm -r /var/lib/onceward-witness
           as_service onceward restore /var/lib/onceward/backup"#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn a_new_installation_starts_the_jobs_timers_and_an_upgrade_starts_none() {
    // packaging/test-job has the real systemctl.
    namespace::run(&format!(
        r#"printf '#!/bin/sh\necho "$@" >> calls' > bin/systemctl
           printf '#!/bin/sh' > bin/systemd-sysusers
           chmod 755 bin/*
           wants=/etc/systemd/system/timers.target.wants
           mkdir -p /run/systemd/system $wants
           before() {{ '{0}/before-install' "$@"; }}
           starts() {{
             expected=$1; shift; : > calls
             '{0}/after-install' "$@"
             test "$(sed -n 's/^start onceward-job@//p' calls | xargs)" = "$expected"
           }}

           before install; starts '' configure ''
           ln -s /nowhere $wants/onceward-job@shipped.timer
           ln -s /nowhere $wants/onceward-job@visits.timer
           before install 0.10.0-1; starts 'shipped.timer visits.timer' configure 0.10.0-1
           before upgrade 0.10.0-1; starts '' configure 0.10.0-1
           starts 'shipped.timer visits.timer' 1
           starts '' 2"#,
        manual::path("packaging").display()
    ));
}
