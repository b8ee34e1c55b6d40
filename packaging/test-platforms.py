#!/usr/bin/env python3
"""Runs the programs in the packages of packaging/build on glibc 2.28: those for x86-64 directly, and those for arm64 under qemu-user.

Needs what `.ci/install packaging x86-64 arm64` installs.
"""

import hashlib
import json
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
PACKAGES = HERE.parent / "target/package"
AGENT = "usr/bin/onceward"
BRIDGE = "usr/lib/onceward/onceward-bridge"
OLD_LIBC = "/libc-2.28.so"
MESSAGES = 500  # queued by each architecture
KILLS = 5  # of each architecture's agent
THREADS = 4
TIMEOUT_S = 180
# Each kill interrupts at least this request, and no delivery report settles it. Slow responses keep others in flight.
BEFORE_A_KILL = "after=10,first=1,hang=600s,report=no\ndelay=50ms"
SETTINGS = """
[agent]
state_dir = "{folder}/state"
[listen]
socket = "{folder}/onceward.sock"
[[destination]]
name = "bizppurio"
type = "bizppurio"
url = "http://{vendor}"
account = "branch01"
password = "file:password"
from = "0212345678"
threads = {threads}
rate = "50/s"
close_after_unknown = 0
[[route]]
kind = "*"
destination = "bizppurio"
"""


def require(condition: object, problem: str) -> None:
    if not condition:
        sys.exit(f"FAILED: {problem}")


def wait_until(condition: Callable[[], object], what: str, process: subprocess.Popen[bytes]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        require(process.poll() is None, f"the program exited with {process.returncode} before {what}")
        require(time.monotonic() < deadline, f"timeout before {what}")
        time.sleep(0.05)


@dataclass
class Platform:
    """The unpacked package of one architecture."""

    name: str
    root: Path
    settings: Path

    def command(self, program: str, *arguments: str) -> list[str]:
        return [str(HERE / "on-old-glibc"), self.name, str(self.root / program), *arguments]

    def run(self, *arguments: str, stdin: str = "") -> str:
        command = self.command(AGENT, "--config", str(self.settings), *arguments)
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=TIMEOUT_S)
        require(done.returncode == 0, f"{self.name}: {arguments} exited with {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    @contextmanager
    def start(self, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
        """The program runs until the end of the block, and then gets SIGKILL."""
        with subprocess.Popen(self.command(AGENT, "--config", str(self.settings), *arguments), stdout=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.kill()


class Vendor:
    """The sandbox's own count of requests."""

    def __init__(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"

    def request(self, method: str, path: str, body: str = "") -> bytes:
        with closing(HTTPConnection(self.address, timeout=TIMEOUT_S)) as connection:
            connection.request(method, f"/sandbox/{path}", body)
            response = connection.getresponse()
            require(response.status < 300, f"the sandbox answered {method} {path} with {response.status}")
            return response.read()

    def arrivals(self) -> dict[str, dict[str, int]]:
        return dict(json.loads(self.request("GET", "arrivals"))["messages"])

    def is_listening(self) -> bool:
        try:
            self.arrivals()
        except OSError:
            return False
        return True

    def wait_for_more(self, count: int, agent: subprocess.Popen[bytes]) -> None:
        goal = len(self.arrivals()) + count
        wait_until(lambda: len(self.arrivals()) >= goal, f"the vendor had {goal} messages", agent)


def unpack(name: str, deb_pattern: str, rpm_pattern: str, folder: Path) -> Platform:
    def find(pattern: str) -> Path:
        found = list(PACKAGES.glob(pattern))
        require(len(found) == 1, f"{len(found)} files match {PACKAGES / pattern}. Run packaging/build")
        line = f"{hashlib.sha256(found[0].read_bytes()).hexdigest()}  {found[0].name}"
        require(line in (PACKAGES / "SHA256SUMS").read_text().splitlines(), f"SHA256SUMS lacks {line}")
        return found[0]

    platform = Platform(name, folder / name, folder / "onceward.toml")
    subprocess.run(["dpkg-deb", "--extract", find(deb_pattern), platform.root], check=True)
    archive = subprocess.check_output(["rpm2cpio", find(rpm_pattern)])
    for program in (AGENT, BRIDGE):
        in_rpm = subprocess.check_output(["cpio", "--extract", "--quiet", "--to-stdout", f"./{program}"], input=archive)
        require(in_rpm == (platform.root / program).read_bytes(), f"{name}: the .deb and the .rpm differ in {program}")
    return platform


def show_demo(platform: Platform) -> None:
    print(f"== {platform.name}: the demo", flush=True)
    subprocess.run(platform.command(BRIDGE, "--version"), check=True, timeout=TIMEOUT_S)
    said = platform.run("demo")
    print(said, end="")
    require("none was sent twice" in said, f"{platform.name}: the demo did not reach its end")


def keys(platform: Platform) -> list[str]:
    return [f"TEST:{platform.name}-{number}" for number in range(MESSAGES)]


def enqueue(platform: Platform, new_keys: list[str]) -> None:
    def message(key: str) -> dict[str, Any]:
        payload = {"type": "sms", "content": {"sms": {"message": f"주문이 준비되었습니다 {key}"}}}
        return {"dedup_key": key, "kind": "TEST", "recipient": "010-1234-5678", "payload": payload}

    platform.run("enqueue", "-", stdin="".join(json.dumps(message(key)) + "\n" for key in new_keys))


def send_with_kills(platform: Platform, vendor: Vendor) -> None:
    for kill in range(KILLS):
        vendor.request("PUT", "faults", BEFORE_A_KILL)
        with platform.start("run") as agent:
            vendor.wait_for_more(20 + 7 * kill, agent)
            require(OLD_LIBC in Path(f"/proc/{agent.pid}/maps").read_text(), f"{platform.name}: the agent has not loaded {OLD_LIBC}")
    vendor.request("PUT", "faults", "")


def compare(inbox: Path, vendor: Vendor, platforms: list[Platform]) -> None:
    """Every key has one record. The vendor got a SENT message once, an ERROR message once or never, and nothing else."""
    with closing(sqlite3.connect(f"{inbox.as_uri()}?mode=ro", uri=True)) as database:
        records = database.execute("SELECT dedup_key, message_id, status FROM v_record").fetchall()
    expected = [key for platform in platforms for key in keys(platform)]
    require(sorted(key for key, _, _ in records) == sorted(expected), f"{len(records)} records do not match the {len(expected)} keys")
    arrivals = vendor.arrivals()
    results: Counter[tuple[str, int]] = Counter()
    for key, message_id, status in records:
        requests = arrivals.pop(message_id, {"arrived": 0})["arrived"]
        require((status, requests) in [("SENT", 1), ("ERROR", 1), ("ERROR", 0)], f"{key} is {status} after {requests} requests")
        results[status, requests] += 1
    require(not arrivals, f"the vendor got messages that have no record: {list(arrivals)}")
    for (status, requests), count in sorted(results.items()):
        print(f"{count} {status}, with {requests} requests at the vendor")
    kills = KILLS * len(platforms)
    require(results["ERROR", 1] >= kills, "not every kill interrupted a request")
    # A worker can have one message in flight, and one whose result is not committed yet.
    require(results["ERROR", 0] + results["ERROR", 1] <= 2 * THREADS * kills, "the kills do not explain so many errors")


def main(folder: Path) -> None:
    x86 = unpack("x86-64", "onceward_*_amd64.deb", "onceward-*.x86_64.rpm", folder)
    arm = unpack("arm64", "arm64/onceward_*_arm64.deb", "arm64/onceward-*.aarch64.rpm", folder)
    show_demo(x86)
    show_demo(arm)

    vendor = Vendor()
    x86.settings.write_text(SETTINGS.format(folder=folder, vendor=vendor.address, threads=THREADS))
    (folder / "password").touch(mode=0o600)
    (folder / "password").write_text("secret\n")
    with x86.start("sandbox", "--listen", vendor.address) as sandbox:
        wait_until(vendor.is_listening, "the sandbox listened", sandbox)

        print("== x86-64: creates the databases, and sends with kills", flush=True)
        x86.run("init")
        enqueue(x86, keys(x86))
        send_with_kills(x86, vendor)
        require(len(vendor.arrivals()) < MESSAGES, "x86-64 left no backlog for arm64")

        print("== arm64: gets the same messages again and new ones, and continues that backlog with kills", flush=True)
        enqueue(arm, keys(x86) + keys(arm))
        send_with_kills(arm, vendor)
        with arm.start("run") as agent:
            vendor.wait_for_more(1, agent)
            arm.run("drain")
            agent.terminate()
            require(agent.wait(TIMEOUT_S) == 0, "arm64: the agent did not stop cleanly")

        print("== both check the ledger, and the vendor's count is compared with it", flush=True)
        for platform in (arm, x86):
            print(platform.run("check", "--ledger"), end="")
        compare(folder / "state/inbox/inbox.db", vendor, [x86, arm])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
