//! An application's file that the agent writes, with the application as another user and the agent
//! under the unit's umask.

use crate::namespace;

const SETUP: &str = r#"
echo shop:x:54322:54322::/:/bin/false >> /etc/passwd
echo shop:x:54322:onceward >> /etc/group
as_shop() { setpriv --reuid shop --regid shop --clear-groups "$@"; }
order() { as_shop sqlite3 -bail -cmd '.timeout 30000' "$db" "INSERT INTO $1 (dedup_key, kind, recipient, payload) VALUES ('$2', 'K', '0100000' || (1000 + $2), '{\"text\": \"a\"}')"; }
sent() { for _ in $(seq 300); do [ "$(onceward queue --state SENT --limit 1000 --json | grep -c '"dedup_key"')" != "$1" ] || return 0; sleep 0.2; done; false; }
onceward init
install -d -o onceward /run/onceward
install -d -m 2775 -o shop -g shop /var/lib/shop
db=/var/lib/shop/shop.db
as_shop sqlite3 $db 'PRAGMA journal_mode = WAL; CREATE TABLE orders (id)'
chmod 664 $db
umask 077
"#;

#[test]
#[ignore = "needs root, mount namespaces, sqlite3 and strace"]
fn side_files_never_appear_with_the_mode_of_the_umask() {
    // Each fchmod is delayed, so a file that SQLite has created stays private for long enough to be
    // seen.
    namespace::run(&format!(
        r#"{SETUP}
        onceward source add shop $db
        mv bin/onceward bin/real
        printf '#!/bin/sh\n[ $1 != run ] || exec strace -D -f -qq -o /dev/null -e trace=fchmod --seccomp-bpf -e inject=fchmod:delay_enter=30000 real run\nexec real "$@"' > bin/onceward
        chmod 755 bin/onceward
        start
        for key in $(seq 40); do order outbox $key; sleep 0.01; done
        sent 40
        stop"#
    ));
}

#[test]
#[ignore = "needs root, mount namespaces and sqlite3"]
fn a_file_that_the_agent_cannot_write_is_not_opened() {
    namespace::run(&format!(
        r#"{SETUP}
        onceward source add shop $db
        chmod 644 $db
        start
        if onceward check > said; then false; fi
        grep 'shop.db: permission denied' said
        onceward status --json | grep SOURCE_DENIED
        test "$(ls /var/lib/shop)" = shop.db
        order outbox 1
        chmod 664 $db
        sent 1
        stop"#
    ));
}

#[test]
#[ignore = "needs root, mount namespaces and sqlite3"]
fn nor_is_one_that_takes_the_files_place_after_the_check_of_its_mode() {
    for point in ["open-after-check", "open-before-side-files"] {
        namespace::run(&format!(
            r#"{SETUP}
            onceward source add shop $db
            as_shop install -m 644 $db $db.new
            go=/run/onceward/go
            export ONCEWARD_WAIT_AT={point}:$go
            timeout 120 sh -c "until [ -e $go.reached ]; do sleep 0.1; done; mv $db.new $db; touch $go" &
            replacing=$!
            start
            wait $replacing
            timeout 120 sh -c 'until onceward status --json | grep SOURCE_DENIED; do sleep 0.1; done'
            test "$(ls /var/lib/shop)" = shop.db
            order outbox 1
            chmod 664 $db
            sent 1
            stop"#
        ));
    }
}

#[test]
#[ignore = "needs root, mount namespaces and sqlite3"]
fn a_container_must_mount_the_folder() {
    namespace::run(&format!(
        r#"{SETUP}
        onceward schema --follow | as_shop sqlite3 $db
        chmod 640 $db
        install -d -m 777 /var/lib/container /var/lib/alone
        touch /var/lib/alone/shop.db
        mount --bind $db /var/lib/alone/shop.db
        onceward source add shop /var/lib/alone/shop.db --follow | grep 'mounted without its folder'
        onceward check | grep 'mounted without its folder'
        onceward source remove shop

        # The manual's layout: the application has the folder under another path, and reads the results through a read-only mount.
        onceward source add shop $db --follow > /var/lib/container/said
        if grep Warning /var/lib/container/said; then false; fi
        start
        mount --bind /var/lib/shop /var/lib/container
        db=/var/lib/container/shop.db order onceward_log 1
        sent 1
        stop
        mkdir -m 755 /var/lib/results
        mount --bind -o ro /var/lib/onceward/mirrors /var/lib/results
        test "$(setpriv --reuid shop --regid shop --groups onceward sqlite3 -readonly /var/lib/results/shop.mirror.db 'SELECT status FROM outbox')" = SENT"#
    ));
}

#[test]
#[ignore = "needs root, mount namespaces, sqlite3 and bindfs"]
fn a_file_system_without_shared_locks_gets_a_warning() {
    namespace::run(&format!(
        r#"{SETUP}
        mkdir -m 755 /var/lib/share
        bindfs -f /var/lib/shop /var/lib/share &
        trap 'umount /var/lib/share' EXIT
        until [ -e /var/lib/share/shop.db ]; do kill -0 $!; sleep 0.1; done
        onceward source add shop /var/lib/share/shop.db | grep 'Warning: .* is on FUSE'
        onceward check | grep 'warning .* is on FUSE'"#
    ));
}

#[test]
#[ignore = "needs root, mount namespaces and sqlite3"]
fn a_second_users_side_files_are_named_and_the_advice_ends_the_lockout() {
    // The script leaves its side files as it does when the agent reads while it closes.
    namespace::run(&format!(
        r#"{SETUP}
        script() {{ setpriv --reuid 54323 --regid 54323 --groups shop sqlite3 -bail -cmd '.timeout 30000' $db '.dbconfig no_ckpt_on_close on' 'INSERT INTO orders VALUES (1)'; }}
        obey() {{ grep 'warning  source' said | cut -d '`' -f 2 | sed 's/sudo //g' | sh -e; }}
        is_quiet() {{ onceward check > said && ! grep 'warning  source' said; }}
        onceward schema --follow | as_shop sqlite3 $db
        chmod g-s /var/lib/shop
        ln -s $db /var/lib/link.db
        onceward source add shop /var/lib/link.db --follow | grep 'Warning: .*`sudo chmod g+s /var/lib/shop`'
        start
        test "$(stat -c %U /run/onceward/onceward.sock)" = onceward

        script
        if order onceward_log 1; then false; fi
        onceward check > said
        grep 'chmod g+s' said
        for side in wal shm; do grep "shop.db-$side .*owner cannot write.*Never delete" said; done
        obey
        order onceward_log 1
        script
        is_quiet
        order onceward_log 2
        sent 2
        stop
        test "$(as_shop sqlite3 $db 'SELECT count(*) FROM orders')" = 2

        chgrp root /var/lib/shop
        onceward check > said
        grep chgrp said
        obey
        is_quiet

        owner=$(stat -c %u $db)
        echo web:x:54324:54324::/:/bin/false >> /etc/passwd
        chown web $db
        onceward check | grep 'owner is not in that group.*usermod -aG'
        chown $owner $db

        chmod g-s /var/lib/shop
        chmod 640 $db
        is_quiet"#
    ));
}
