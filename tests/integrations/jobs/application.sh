# shellcheck shell=bash
# Comes before the commands of docs/developers/mysql.md, so that they run without root or systemd, on the test's own server.
set -euo pipefail

# The package's users do not exist here.
sudo() {
  if [ "$1" = sh ]; then
    sh -c "${3/ -o onceward* \/dev\/null/ /dev/null}" "${@:4}"
  else
    "$@"
  fi
}

# CLIENT_OPTIONS stands for an option file.
mysql() { "$CLIENT" --no-defaults ${CLIENT_OPTIONS:+"$CLIENT_OPTIONS"} --user=root --socket="$SOCKET" "$@"; }
editor() { sed --in-place "s/^port = 3306$/port = $PORT/" "$1"; }
onceward() { "$PROGRAM" "$@" --config "$ROOT/onceward.toml"; }

# The timer and the service both run the job.
systemctl() {
  local unit=${*: -1}
  unit=${unit#onceward-job@}
  PATH=$ROOT/bin onceward job "${unit%.timer}"
}

