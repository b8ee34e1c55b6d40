# What comes before each page of the documents: see documents.rs. A small machine with an agent and some messages.
set -eu
exec 2>&1
export PATH=$PWD/bin:$PATH ONCEWARD_CONFIG=$PWD/etc/onceward/onceward.toml
export ONCEWARD_CLOCK_STEADY_FILE=$PWD/steady
echo 1 > steady # the clock is trusted after a millisecond

mkdir -p bin etc/onceward run/onceward srv/shop var/{backups,lib}
cp -r "$REPOSITORY/examples" .
sed -i "s/7799/$PORT/" examples/gateway/*
ln -s "$PROGRAM" bin/onceward
echo secret > etc/onceward/bizppurio.password
chmod 600 etc/onceward/bizppurio.password
cat > "$ONCEWARD_CONFIG" <<END
[agent]
state_dir = "$PWD/var/lib/onceward"
[listen]
socket = "$PWD/run/onceward/onceward.sock"
[[destination]]
name = "bizppurio"
type = "bizppurio"
url = "http://$VENDOR"
account = "branch$$" # pages run concurrently, and only one agent may poll an account for reports
password = "file:bizppurio.password"
from = "0212345678"
close_after_unknown = 0
[[route]]
kind = "*"
destination = "bizppurio"
END

apt() { systemctl stop; } # on a new machine no agent runs yet
usermod() { :; }
sudo() { if [ "$1" = -u ]; then shift 2; fi; "$@"; }
agent=
systemctl() {
  if [ "$1" = reload ]; then onceward reload; return; fi
  if [ "$agent" ]; then kill "$agent"; wait "$agent"; fi
  agent=
  case $1 in
    enable | start | restart)
      : > log
      "$PROGRAM" run >> log 2>&1 & agent=$!
      until grep -q 'is ready' log; do kill -0 "$agent"; sleep 0.1; done ;;
  esac
}
trap 'systemctl stop; kill $(jobs -p) 2> /dev/null || true; wait' EXIT
# A page's own servers start late, as on a busy machine, so that a page which does not wait for them always fails.
onceward() { if [[ $1 = run || $1 = sandbox ]]; then sleep 5 && exec "$PROGRAM" "$@"; else "$PROGRAM" "$@"; fi; }
js() { node -; }
java() {
  cat > PlaceOrder.java
  # Only Debian's own Java knows where Debian's driver has its native library.
  command java "-Djava.library.path=/usr/lib/$(uname -m)-linux-gnu/jni" -cp "${CLASSPATH:+$CLASSPATH:}/usr/share/java/sqlite-jdbc.jar" PlaceOrder.java
}
# The program is built already. `.ci/run` tests the other cargo commands.
cargo() { if [ "$1" = run ]; then onceward "${@:3}"; fi; }

sqlite3 srv/shop/shop.db 'CREATE TABLE orders (id INTEGER PRIMARY KEY, phone TEXT NOT NULL)'
onceward init
systemctl start
if [ "${IS_FOLLOWED:-}" ]; then
  onceward schema --follow | sqlite3 srv/shop/shop.db
  onceward source add orders srv/shop/shop.db --follow
else
  onceward source add shop srv/shop/shop.db
fi
put() { # key, number, more
  onceward enqueue --key "$1" --kind "${1%:*}" --to "$2" "${@:3}" \
    --payload '{"type": "sms", "content": {"sms": {"message": "Hello"}}}'
}
# The last digits make the mock vendor give no clear answer: these become ERROR.
for order in 1843 1844 1845; do put ORDER_READY:$order 01000000502 --wait || true; done
# These wait.
for member in 17 18 19; do put GRADE_RENEWAL:$member 01000000001 --at 2h; done
set -x
