#!/usr/bin/env bash
# Takes the screenshots of the web page, for a small shop with a mock vendor. Needs chromium, curl, python3 and a Korean font.
#   docs/images/make.sh [PROGRAM] [FOLDER]
set -euo pipefail
[ -n "$(fc-list :charset=ac00)" ] || { echo "No Korean font found. Install one, such as Pretendard." >&2; exit 1; }
program=$(realpath "${1:-target/debug/onceward}"); out=$(realpath "${2:-$(dirname "$0")}")
work=$(mktemp -d); cd "$work"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
echo 1 >steady-ms # a debug build then trusts an unsynchronised clock
export ONCEWARD_CONFIG=$work/onceward.toml ONCEWARD_CLOCK_STEADY_FILE=$work/steady-ms
destination() { printf '[[destination]]\nname = "%s"\ntype = "bizppurio"\nurl = "http://127.0.0.1:%s"\naccount = "%s"\npassword = "file:password"\nfrom = "0212345678"\ntimeout = "2s"\nreports = { poll = "1s" }\n' "$1" "$2" "$1"; }
{
  printf '[agent]\nstate_dir = "state"\n[listen]\nsocket = "%s/socket"\nhttp = "127.0.0.1:7781"\n' "$work"
  printf '[retry]\nquick = { times = 1, every = "1s" }\nlater = { times = 0, every = "1s" }\n'
  destination sms 7796; destination alimtalk 7796
  printf '[[route]]\nkind = "OFFER*"\ndestination = "sms"\n[[route]]\nkind = "*"\ndestination = "alimtalk"\n'
} >onceward.toml
(umask 077; echo secret >password)
"$program" init >/dev/null
"$program" sandbox --listen 127.0.0.1:7797 --fault recipient=0408,hang=20s,report=no --fault recipient=0403,status=403 --fault recipient=0502,status=502 --magic >/dev/null &
# Relays to it without the header by which the page would call it a mock.
python3 - 2>/dev/null <<'PY' &
import http.client, http.server
class Relay(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        vendor = http.client.HTTPConnection("127.0.0.1", 7797)
        vendor.request("POST", self.path, self.rfile.read(int(self.headers["Content-Length"] or 0)), dict(self.headers))
        answer = vendor.getresponse()
        body = answer.read()
        self.send_response(answer.status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
http.server.ThreadingHTTPServer(("127.0.0.1", 7796), Relay).serve_forever()
PY
sleep 2
# The header shows the name of the machine.
unshare --map-root-user --uts sh -c 'echo "온빛안경 성수점" >/proc/sys/kernel/hostname; exec "$0" run' "$program" 2>agent.log &
until "$program" status >/dev/null 2>&1 && [ -S socket ]; do sleep 0.2; done

put() { # KIND KEY NUMBER
  printf '{"dedup_key":"%s:%s","kind":"%s","recipient":"%s","payload":{"text":"주문하신 안경이 준비되었습니다."}}\n' "$1" "$2" "$1" "$3"
}
{
  for n in $(seq 100 139); do put ORDER_SHIPPED "$n" "0102841$((7000 + n))"; done
  put LENS_READY 1 01028417367; put RECEIPT 1 01028417367; put ORDER_CONFIRMED 1 01028417367
} | "$program" enqueue - >/dev/null
"$program" backup "$work/backup" >/dev/null

profile() { echo "$work/profile-$1"; }
browser() { chromium --headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking --hide-scrollbars --force-device-scale-factor=1.5 "$@" 2>/dev/null; }
shot() { # NAME PATH LANGUAGE WIDTH HEIGHT
  browser --user-data-dir="$(profile "$3")" --accept-lang="$3" --window-size="$4,$5" --screenshot="$out/$1.png" "http://127.0.0.1:7781$2"
}
for language in en ko; do
  browser --user-data-dir="$(profile $language)" --accept-lang=$language --dump-dom "$("$program" page 2>/dev/null)" >/dev/null
done
sleep 4 # reports
shot ordinary-day / en 1280 860
shot ordinary-day-ko / ko 1280 860

{
  put ORDER_REFUSED 1 01000000400
  put APPOINTMENT_REMINDER 88214 01000000502; put ORDER_SHIPPED 88213 01000000408; put GRADE_RENEWAL 7 01000000403
  for n in $(seq 1 23); do put OFFER "$n" "0102841$((7000 + n))"; done
} | "$program" enqueue - >/dev/null
sleep 8 # retries and reports
unknown=$("$program" sql "SELECT message_id FROM inbox WHERE status = 'ERROR' LIMIT 1" | tail -1 | tr -d ' ')
for language in en ko; do
  shot "story-$language" "/message?id=$unknown" $language 1200 1060
done

# The preview of a list is the response to an upload, so it is saved and opened as a file.
fetch() { curl -fsS -b cookies -c cookies "$@"; }
fetch "$("$program" page --send-lists 2>/dev/null)" >/dev/null
fetch -O http://127.0.0.1:7781/style.css
token=$(fetch http://127.0.0.1:7781/send | sed -n 's/.*name="token" value="\([^"]*\).*/\1/p' | sort -u)
"$program" suppress add 010-2000-0007 010-2000-0019 >/dev/null
preview() { # LANGUAGE BATCH HEADINGS NAME VISIT TEXT
  { echo "$3"; for n in $(seq 1 120) 42; do printf '%s%d,010-2000-%04d,%s\n' "$4" "$n" "$n" "$5"; done; } >list.csv
  fetch "http://127.0.0.1:7781/send?lang=$1" -F "token=$token" -F file=@list.csv -F "batch=$2" -F "text=$6" -F class=notice -F destination=sms -F 'at=tomorrow 09:00' |
    sed 's,/style.css,style.css,' >preview.html
  browser --user-data-dir="$(profile "$1")" --window-size=1200,1000 --screenshot="$out/list-$1.png" "file://$work/preview.html"
}
preview en eye-tests Name,Phone,Visit 'Customer ' '5 Jan at 10:30' '#{Name}, your eye test is on #{Visit}. Please bring your glasses.'

# An update of a week's reminders, on a phone.
week() { # NUMBER:DAYS...
  echo 이름,휴대폰,예약일시
  for row; do printf '고객%s,010-3000-000%s,%s 14:30\n' "${row%:*}" "${row%:*}" "$(date -d "+${row#*:} days" +%F)"; done
}
text='#{이름}님, #{예약일시} 시력 검사 예약이 있습니다.'
week 1:3 2:3 3:4 4:4 5:5 | "$program" send - --batch 예약 --text "$text" --at-column C --before 1d --at 10:00 --dest sms --yes >/dev/null
week 1:3 2:5 4:4 5:5 6:5 >week.csv
fetch 'http://127.0.0.1:7781/send?lang=ko' -F "token=$token" -F file=@week.csv -F batch=예약 -F "text=$text" -F class=notice -F update=on \
  -F at_columns=예약일시 -F before=1d -F time_of_day=10:00 |
  sed 's,/style.css,style.css,' >preview.html
browser --user-data-dir="$(profile ko)" --window-size=390,844 --screenshot="$out/update-ko.png" "file://$work/preview.html"

week 1:10 2:10 3:11 4:11 5:12 | sed 's/010-3000-0004/010-3000/' >다음주.csv
fetch 'http://127.0.0.1:7781/send?lang=ko' -F "token=$token" -F file=@다음주.csv -F start=like:예약 | sed 's,/style.css,style.css,' >preview.html
browser --user-data-dir="$(profile ko)" --window-size=390,1000 --screenshot="$out/columns-ko.png" "file://$work/preview.html"
