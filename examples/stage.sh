# shellcheck shell=bash
# Sourced by an example's `run`. It moves into a temporary copy of the example, and cleans up at the end.
set -euo pipefail

example=$(realpath "$(dirname "$0")")
program=${1:-$(PATH=$example/../../target/debug:$example/../../target/release:$PATH command -v onceward || true)}
[ -x "$program" ] || { echo "Cannot find onceward. Run \`cargo build\`, or name it: $0 /path/to/onceward" >&2 && exit 64; }
program=$(realpath "$program")
onceward() { "$program" "$@"; }

folder=$(mktemp -d)
trap 'jobs -p | xargs --no-run-if-empty kill 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cp "$example"/*.{py,toml} "$folder"
cd "$folder"
export ONCEWARD_CONFIG=$folder/onceward.toml VENDOR_SECRET=practice

# Advertising waits for ten minutes on an unsynchronised clock, as in many containers. A debug build can skip that.
echo 1 > steady-ms
export ONCEWARD_CLOCK_STEADY_FILE=$folder/steady-ms

# Kakao delivers no advertising at night, Korean time. A debug build can move its clock to the next morning.
skip_the_night() {
  local hour=$((($(date -u +%-H) + 9) % 24))
  if ((hour < 8 || hour >= 20)); then
    echo $(((33 - hour) % 24 * 3600 * 1000)) > offset-ms
    export ONCEWARD_CLOCK_FILE=$folder/offset-ms
  fi
}

# After `start`: exits if it is still night by the agent's clock, which its log shows. The last 20 minutes are too short for a run.
require_daytime() {
  wait_until grep --quiet ' is ready' agent.log
  local logged now
  logged=$(grep --max-count=1 ' is ready' agent.log | cut --delimiter ' ' --fields 1,2)
  now=$(TZ=KST-9 date --date "$logged" +%H:%M)
  if [[ $now < 08:00 || $now > 20:29 ]]; then
    echo "It is $now in Korea, and Kakao delivers advertising only from 08:00 to 20:50." >&2
    echo "Run this example between 08:00 and 20:30 Korean time, or with a debug build (\`cargo build\`), which can skip the night." >&2
    exit 75
  fi
}

trusts_the_clock() { [[ $(onceward metrics) = *$'\nonceward_clock_trusted 1'* ]]; }

wait_for_a_trusted_clock() {
  trusts_the_clock && return
  echo "Waiting for the clock. It is not synchronised, so the agent sends advertising only after it has run for ten minutes without a jump."
  echo "To avoid the wait, turn on time synchronisation, or use a debug build (\`cargo build\`)."

  local began=$SECONDS minutes=0
  until trusts_the_clock; do
    sleep 1
    if (((SECONDS - began) / 60 > minutes)); then
      minutes=$((minutes + 1))
      ((minutes < 15)) || { echo "Gave up: the agent still does not trust the clock." >&2 && cat agent.log >&2 && exit 1; }
      echo "Still waiting for the clock after $minutes min."
    fi
  done
  echo "The agent now trusts the clock."
}

step() { printf '\n== %s\n' "$1"; }

wait_until() {
  local end=$((SECONDS + 120))
  until "$@"; do
    [ $SECONDS -lt $end ] || { echo "Gave up waiting for: $*" >&2 && cat ./*.log >&2 && exit 1; }
    sleep 0.1
  done
}

# start SANDBOX-OPTION...: the mock vendor on a free port, and the agent.
start() {
  "$program" sandbox --listen 127.0.0.1:0 "$@" > vendor.log &
  start_agent
}

# Starts the agent, once a vendor has written its address to vendor.log.
start_agent() {
  wait_until grep --quiet --no-messages http: vendor.log
  vendor=$(grep --only-matching --max-count=1 'http://[0-9.]*:[0-9]*' vendor.log)
  sed -i "s|http://127.0.0.1:7790|$vendor|" onceward.toml

  onceward init > /dev/null
  "$program" run 2> agent.log &
  wait_until test -S onceward.sock
}

# The mock vendor's own count of the requests for each id.
arrivals() {
  python3 - "$vendor" <<'END'
import json, sys, urllib.request
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
for name, count in json.load(direct.open(sys.argv[1] + "/sandbox/arrivals"))["messages"].items():
    print(f"{name}  requests: {count['arrived']}, accepted: {count['accepted']}")
END
}
