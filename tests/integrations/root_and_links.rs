//! Root does not trust what the agent's user can write.

use crate::namespace;

/// A branch with a message, a followed source and an off-site repository. Only root can enter
/// `private`.
const BRANCH: &str = r#"
    onceward init
    install -d -o onceward /run/onceward
    mkdir -m 700 private repository
    mount -t tmpfs -o mode=700 tmpfs repository
    printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=secret "RESTIC_CACHE_DIR=$PWD/cache" > variables
    install -m 600 variables /etc/onceward/restic.env
    onceward schema --follow | sqlite3 shop.db
    chmod 644 shop.db
    onceward source add shop shop.db --follow
    onceward enqueue --key k --kind K --to 01000000001 --text hello
    state=/var/lib/onceward
    as_agent() { setpriv --reuid onceward --regid onceward --clear-groups "$@"; }
    fails() { if "$@" 2> said; then exit 1; fi; cat said; }
"#;

fn on_a_branch(script: &str) {
    namespace::run(&format!("{BRANCH}{script}"));
}

#[test]
#[ignore = "needs root, mount namespaces and sqlite3"]
fn init_does_not_give_away_the_target_of_a_link() {
    on_a_branch(
        r#"echo secret > private/file
           as_agent ln -sf "$PWD/private/file" $state-witness/witness
           onceward init

           # Here the agent's user can replace both folders.
           install -d -o onceward home
           sed -i "s|$state|$PWD/home/state|" /etc/onceward/onceward.toml
           for name in state state-witness; do
             rm -rf home/*
             as_agent ln -s "$PWD/private" home/$name
             fails onceward init
             grep 'a link that root did not create' said
           done
           test "$(find private -printf '%u %f,')" = 'root private,root file,'"#,
    );
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn init_follows_roots_own_link_to_a_data_disk() {
    namespace::run(
        "mkdir -m 755 disk
         ln -s $PWD/disk /var/lib/onceward
         onceward init
         test $(stat -c %U disk/inbox/inbox.db) = onceward",
    );
}

#[test]
#[ignore = "needs root, mount namespaces, restic and sqlite3"]
fn backups_and_restores_do_not_reach_roots_files_through_links() {
    on_a_branch(
        r#"onceward backup good
           cp good/shop.mirror.db private/secret.db
           sqlite3 private/secret.db 'PRAGMA journal_mode = WAL'
           as_agent ln -s "$PWD/private/secret.db" $state/mirrors/other.mirror.db
           for arguments in plain '--keep 1 dated' '--final final' --offsite; do
             fails onceward backup $arguments
             grep 'other.mirror.db: permission denied' said
           done

           as_agent rm -r $state/mirrors
           as_agent ln -s "$PWD/private" $state/mirrors
           fails onceward restore good
           test "$(find private -printf '%u %f,')" = 'root private,root secret.db,'"#,
    );
}

#[test]
#[ignore = "needs root, mount namespaces, restic and sqlite3"]
fn restics_variables_must_not_belong_to_the_agent() {
    on_a_branch(
        r#"chown onceward /etc/onceward/restic.env
           for command in backup restore; do
             fails onceward $command --offsite
             grep 'belongs to onceward' said
           done
           test -z "$(ls repository)"

           sh -ec "$(sed -n '1s/.*`sudo \(.*\)`/\1/p' said)"
           onceward backup --offsite"#,
    );
}

/// Only the main thread is traced, because every other one starts after the switch.
#[test]
#[ignore = "needs root, mount namespaces, restic, sqlite3 and strace"]
fn no_command_names_a_file_of_the_state_while_it_is_root() {
    on_a_branch(
        r#"traced() {
             strace -o trace -e trace=%file,connect,setresuid onceward "$@"
             awk '/^setresuid/ { is_owner = !/^setresuid\(0/ }
                  /"\/(var\/lib|run)\/onceward[-a-z]*\/[a-z]/ { if (is_owner) used = 1; else { print; bad = 1 } }
                  END { exit bad || !used }' trace
           }
           start
           for command in status check reload 'backup private/running' 'backup --offsite'; do traced $command; done
           stop

           for command in init pause 'backup --keep 1 private/dated' 'restore private/running' 'backup private/restored' adopt \
               'restore --offsite' adopt 'backup --final private/final' 'restore private/final' 'adopt --moved'; do
             traced $command
           done
           test -z "$(find $state* ! -user onceward; find private repository ! -user root)""#,
    );
}
