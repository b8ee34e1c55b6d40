//! All clock reads, and the decision whether the wall clock can be trusted.
//!
//! A machine can start with a wrong wall clock, and correct it later. Messages that depend on the
//! time therefore wait for a *trusted clock*, one that is known to be right (see "The clock" in
//! `docs/operators/offline.md`). The clock is trusted when the kernel reports that it is
//! synchronised, when the clock of a database server or a vendor agrees, or after ten minutes
//! without a jump. Each call of [`now`] detects jumps by comparing the wall clock with [`mono`].
//! Steadiness does not count while a destination contradicts the clock (`witnesses.rs`).
//!
//! # Invariants
//!
//! - Only this module reads the wall clock. `clippy.toml` bans `SystemTime::now` elsewhere.
//! - Waits are measured by [`mono`], which never jumps.
//! - A clock that shows a time before this program was built is never trusted.

mod fault;
#[cfg(debug_assertions)]
pub(crate) mod simulated;
mod test_files;
mod witnesses;
mod zone;

use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use rustix::time::{ClockId, clock_gettime};

pub(crate) use self::fault::{Fault, when_to_try_again};
use self::test_files::TestFile;
pub(crate) use self::test_files::next_skip;
pub(crate) use self::witnesses::{Difference, Role, Witnesses};
pub(crate) use self::zone::{bundled_zone, end_of_day, system_zone, zone_named};

pub(crate) const HOUR_MS: i64 = 3_600_000;
pub(crate) const DAY_MS: i64 = 24 * HOUR_MS;

/// An unsynchronised clock is trusted after this long without a jump.
pub(crate) const STEADY: Duration = Duration::from_secs(600);
/// A larger change of the wall clock relative to [`mono`] is a jump, not a gradual correction.
pub(crate) const JUMP_MS: i64 = 2_000;

/// A reading of the wall clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Now {
    /// UTC milliseconds.
    pub ms: i64,
    /// Whether the clock is trusted.
    pub trusted: bool,
    /// When an untrusted clock becomes trusted unless it jumps, in UTC milliseconds. A clock that is
    /// known to be wrong stays untrusted after that.
    pub trusted_from_ms: i64,
}

impl Now {
    /// A trusted reading.
    pub fn sure(ms: i64) -> Self {
        Self {
            ms,
            trusted: true,
            trusted_from_ms: ms,
        }
    }
}

/// The wall clock in UTC milliseconds, for timestamps; 0 before 1970.
#[expect(clippy::disallowed_methods, reason = "this is the one place")]
pub fn wall_ms() -> i64 {
    #[cfg(debug_assertions)]
    if let Some(now) = simulated::now() {
        return now.ms;
    }

    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    ms(since)
        .saturating_add(TestFile::Offset.value())
        .saturating_add(ms(skipped()))
}

/// The monotonic clock. Unlike `Instant::now`, it keeps running while the machine is suspended, so
/// that leases expire.
pub fn mono() -> Instant {
    #[cfg(debug_assertions)]
    if let Some(mono) = simulated::mono() {
        return mono;
    }

    let (begin, at_begin) = begin();
    begin + since_boot().saturating_sub(at_begin) + skipped()
}

/// Converts a [`mono`] instant to milliseconds since boot, which stay valid across restarts with
/// the same [`boot_id`].
pub(crate) fn uptime_ms(moment: Instant) -> i64 {
    let (begin, at_begin) = begin();
    let after_begin = moment.saturating_duration_since(begin);
    let before_begin = begin.saturating_duration_since(moment);
    ms((at_begin + after_begin).saturating_sub(before_begin))
}

/// Identifies this boot of the machine or, failing that, this process.
pub(crate) fn boot_id() -> &'static str {
    static ID: OnceLock<String> = OnceLock::new();
    ID.get_or_init(|| {
        if let Ok(id) = std::fs::read_to_string("/proc/sys/kernel/random/boot_id")
            && !id.trim().is_empty()
            && TestFile::Rebooted.value() == 0
        {
            return id.trim().to_owned();
        }
        format!("{}-{}", std::process::id(), since_boot().as_nanos())
    })
}

/// A reference point, as an `Instant` and as time since boot.
fn begin() -> (Instant, Duration) {
    static BEGIN: OnceLock<(Instant, Duration)> = OnceLock::new();
    *BEGIN.get_or_init(|| (Instant::now(), since_boot()))
}

fn since_boot() -> Duration {
    let time = clock_gettime(ClockId::Boottime);
    Duration::new(time.tv_sec.unsigned_abs(), time.tv_nsec as u32)
}

/// Reads both clocks at one moment. A test's skip between the two would look like a jump.
fn read_both() -> (Instant, i64) {
    loop {
        let before = skipped();
        let both = (mono(), wall_ms());
        if skipped() == before {
            return both;
        }
    }
}

/// The wall clock and its trust status, for decisions.
pub(crate) fn now() -> Now {
    #[cfg(debug_assertions)]
    if let Some(now) = simulated::now() {
        return now;
    }

    let mut watch = WATCH.lock().unwrap_or_else(PoisonError::into_inner);
    let (mono, wall_ms) = read_both();
    let watch = watch.get_or_insert_with(|| Watch::new(mono, wall_ms));

    let trusted = watch.trusts(mono, wall_ms, kernel_clock::is_synchronised);
    let steady_for = mono.saturating_duration_since(watch.steady_since);

    Now {
        ms: wall_ms,
        trusted,
        trusted_from_ms: wall_ms + ms(STEADY.saturating_sub(steady_for)),
    }
}

/// Records a comparison with another machine's clock. Agreement counts as ten minutes without a
/// jump; a mismatch restarts that wait.
pub(crate) fn compared(is_same: bool) {
    note_comparison(is_same);
    if is_same && let Some(watch) = &mut *WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        watch.witnesses.vouch();
    }
}

/// Like [`compared`], but it cannot overrule a destination that contradicts the clock.
pub(crate) fn note_comparison(is_same: bool) {
    set_steady_for(if is_same { STEADY } else { Duration::ZERO });
    if let Some(watch) = &mut *WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        watch.agrees_with_another = is_same;
    }
}

/// Whether another machine's time agrees with ours.
pub(crate) fn agrees_with(other_ms: i64) -> bool {
    now().ms.abs_diff(other_ms) <= witnesses::TOLERANCE_MS
}

/// Records the time that another machine has just given.
pub(crate) fn hear(server: &str, role: Role, other_ms: i64) {
    if let Some(watch) = &mut *WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        let (mono, wall_ms) = read_both();
        watch.hear(mono, wall_ms, server, role, other_ms);
    }
}

/// The evidence of other machines, as of the last call of [`now`].
pub(crate) fn witnesses() -> Witnesses {
    if is_simulated() {
        return Witnesses::default();
    }

    match &*WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        Some(watch) => watch.witnesses.clone(),
        None => Witnesses::default(),
    }
}

/// Continues with the evidence that an earlier process has stored.
pub(crate) fn set_witnesses(stored: Witnesses) {
    if is_simulated() {
        return;
    }

    if let Some(watch) = &mut *WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        watch.witnesses = stored;
    }
}

/// Forgets the evidence of all other servers than these.
pub(crate) fn keep_witnesses(destinations: &[String], hooks: &[String]) {
    if let Some(watch) = &mut *WATCH.lock().unwrap_or_else(PoisonError::into_inner) {
        watch.witnesses.keep_only(destinations, hooks);
    }
}

/// Whether the kernel or another machine vouches for the wall clock. Steadiness does not count,
/// because a wrong clock is steady too.
pub(crate) fn is_confirmed() -> bool {
    if !now().trusted {
        return false;
    }

    let mut watch = WATCH.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(watch) = &mut *watch else {
        return false;
    };

    let asks_kernel = TestFile::Steady.value() == 0;
    watch.agrees_with_another
        || asks_kernel && watch.is_synchronised(mono(), kernel_clock::is_synchronised)
}

/// Records that the clock has not jumped for this long, perhaps since before this process started.
pub(crate) fn set_steady_for(span: Duration) {
    if is_simulated() {
        return;
    }

    let mut watch = WATCH.lock().unwrap_or_else(PoisonError::into_inner);
    if let (Some(watch), Some(since)) = (&mut *watch, mono().checked_sub(span)) {
        watch.steady_since = since;
    }
}

/// Whether a test gives this thread a clock of its own. It then shares no state with other threads.
fn is_simulated() -> bool {
    #[cfg(debug_assertions)]
    return simulated::now().is_some();
    #[cfg(not(debug_assertions))]
    false
}

/// Whether a test has offset this process's wall clock.
pub(crate) fn is_set_by_a_test() -> bool {
    TestFile::Offset.value() != 0
}

static WATCH: Mutex<Option<Watch>> = Mutex::new(None);

/// Detects jumps of the wall clock by comparing it with the monotonic clock.
struct Watch {
    /// The previous reading of the monotonic clock and of the wall clock.
    last: (Instant, i64),
    steady_since: Instant,
    /// Caches the kernel's synchronisation status.
    sync_status: Option<(Instant, bool)>,
    /// Whether another machine's clock has agreed since the last jump.
    agrees_with_another: bool,
    witnesses: Witnesses,
}

impl Watch {
    fn new(mono: Instant, wall_ms: i64) -> Self {
        Self {
            last: (mono, wall_ms),
            steady_since: mono,
            sync_status: None,
            agrees_with_another: false,
            witnesses: Witnesses::default(),
        }
    }

    /// Records a reading of both clocks.
    fn follow(&mut self, mono: Instant, wall_ms: i64) {
        let (last_mono, last_wall_ms) = self.last;
        let expected_ms =
            last_wall_ms.saturating_add(ms(mono.saturating_duration_since(last_mono)));

        let step_ms = wall_ms - expected_ms;
        if step_ms.abs() > JUMP_MS {
            self.steady_since = mono;
            self.sync_status = None;
            self.agrees_with_another = false;
            self.witnesses.note_jump();
        }
        self.last = (mono, wall_ms);
    }

    fn hear(&mut self, mono: Instant, wall_ms: i64, server: &str, role: Role, other_ms: i64) {
        // A jump must be noted first, because it voids the earlier evidence.
        self.follow(mono, wall_ms);

        // Two clocks that both show a time before the build are both wrong.
        if wall_ms.max(other_ms) >= built_ms() {
            self.witnesses.hear(server, role, wall_ms - other_ms);
        }
    }

    /// Records a reading of both clocks, and returns whether the wall clock is trusted.
    fn trusts(&mut self, mono: Instant, wall_ms: i64, is_synchronised: impl Fn() -> bool) -> bool {
        self.follow(mono, wall_ms);
        if wall_ms < built_ms() {
            return false;
        }

        let test_steady_ms = TestFile::Steady.value();
        if test_steady_ms <= 0 && self.is_synchronised(mono, is_synchronised) {
            self.witnesses.note_synchronised();
            return true;
        }
        if self.witnesses.contradiction().is_some() {
            return false;
        }

        let steady_for = mono.saturating_duration_since(self.steady_since);
        if test_steady_ms > 0 {
            return ms(steady_for) >= test_steady_ms;
        }
        steady_for >= STEADY
    }

    /// The kernel's synchronisation status, which is cached for a second.
    fn is_synchronised(&mut self, mono: Instant, ask_kernel: impl Fn() -> bool) -> bool {
        if let Some((asked_at, answer)) = self.sync_status
            && mono.saturating_duration_since(asked_at) < Duration::from_secs(1)
        {
            return answer;
        }

        let answer = ask_kernel();
        self.sync_status = Some((mono, answer));
        answer
    }
}

/// The build time in UTC milliseconds. A clock that shows an earlier time is wrong.
pub fn built_ms() -> i64 {
    static BUILT: OnceLock<i64> = OnceLock::new();
    *BUILT.get_or_init(|| match TestFile::Built.value() {
        0 => env!("ONCEWARD_BUILT_S")
            .parse::<i64>()
            .unwrap_or(0)
            .saturating_mul(1_000),
        built_ms => built_ms,
    })
}

/// Converts UTC milliseconds to local time.
pub fn local(ms: i64, zone: &TimeZone) -> ZonedDateTime {
    Timestamp::from_millisecond(ms)
        .unwrap_or_default()
        .to_zoned_datetime(zone.clone())
}

/// A duration in milliseconds.
pub fn ms(span: Duration) -> i64 {
    i64::try_from(span.as_millis()).unwrap_or(i64::MAX)
}

/// A duration in microseconds.
pub(crate) fn us(span: Duration) -> i64 {
    i64::try_from(span.as_micros()).unwrap_or(i64::MAX)
}

/// The time by which a test has advanced both clocks.
fn skipped() -> Duration {
    Duration::from_millis(TestFile::Skipped.value().unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_trusted_when_it_is_synchronised_or_has_been_steady() {
        let begin = Instant::now();
        let wall = built_ms() + 86_400_000;
        let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
        let mut watch = Watch::new(begin, wall);
        for (passed, off_ms, synchronised, trusted) in [
            (minutes(0), 0, false, false),
            (minutes(1), 0, true, true),
            (minutes(2), 1_500, false, false),
            (minutes(10), 1_500, false, true),
            (minutes(11), 3_600_000, false, false), // a jump
            (minutes(20), 3_600_000, false, false),
            (minutes(21), 3_600_000, false, true),
            (minutes(22), -400 * 86_400_000, true, false), // before this program was built
            (minutes(23), 0, true, true),
        ] {
            let answer = watch.trusts(begin + passed, wall + ms(passed) + off_ms, || synchronised);
            assert_eq!(answer, trusted, "after {passed:?}, {off_ms} ms off");
        }
    }

    #[test]
    fn an_agreement_on_a_time_before_the_build_is_not_remembered() {
        let mono = Instant::now();
        let right_ms = built_ms() + DAY_MS;

        for (agreed_ms, is_contradicted) in [(built_ms() - DAY_MS, false), (built_ms(), true)] {
            let mut watch = Watch::new(mono, agreed_ms);
            watch.hear(mono, agreed_ms, "a", Role::Destination, agreed_ms);
            for _ in 0..3 {
                watch.hear(mono, right_ms, "a", Role::Destination, agreed_ms);
            }
            assert_eq!(watch.witnesses.contradiction().is_some(), is_contradicted);
        }
    }

    #[test]
    fn a_contradicted_clock_is_not_trusted_until_it_is_synchronised_or_set() {
        let begin = Instant::now();
        let wall = built_ms() + DAY_MS;
        let wrong_ms = 9 * HOUR_MS;

        for (off_ms, synchronised, trusted) in [
            (wrong_ms, false, false),
            (wrong_ms, true, true),
            (0, false, true),
        ] {
            let mut watch = Watch::new(begin, wall);
            watch.witnesses.hear("a", Role::Destination, 0);
            watch.follow(begin, wall + wrong_ms);
            for _ in 0..3 {
                watch.witnesses.hear("a", Role::Destination, wrong_ms);
            }

            let mut trusts_after = |passed: Duration, off_ms, synchronised| {
                watch.trusts(begin + passed, wall + ms(passed) + off_ms, || synchronised)
            };
            assert!(!trusts_after(STEADY, wrong_ms, false));
            trusts_after(2 * STEADY, off_ms, synchronised);
            assert_eq!(trusts_after(3 * STEADY, off_ms, false), trusted);
            assert_eq!(watch.witnesses.differences().count() == 0, trusted);
        }
    }

    /// Runs the calling test again in a process of its own, whose clock it may disturb, and which
    /// ignores the kernel's synchronisation. Returns true in there.
    #[cfg(debug_assertions)]
    fn is_alone() -> bool {
        if TestFile::Steady.value() > 0 {
            return true;
        }

        let steady = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&steady, ms(STEADY).to_string()).unwrap();
        let output = std::process::Command::new(std::env::current_exe().unwrap())
            .args(["--exact", std::thread::current().name().unwrap()])
            .env("ONCEWARD_CLOCK_STEADY_FILE", steady.path())
            .output()
            .unwrap();

        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains("test result: ok. 1 passed"), "{said}");
        false
    }

    #[test]
    #[cfg(debug_assertions)]
    fn only_an_agreement_since_the_last_jump_outweighs_a_contradiction() {
        if !is_alone() {
            return;
        }
        let contradict = || (0..3).for_each(|_| hear("a", Role::Destination, wall_ms() - DAY_MS));

        // The clock has jumped, and a response is the first to notice.
        *WATCH.lock().unwrap() = Some(Watch::new(mono(), wall_ms() - HOUR_MS));
        hear("a", Role::Destination, wall_ms());
        now();
        contradict();
        assert_eq!(witnesses().contradiction(), None);

        hear("a", Role::Destination, wall_ms());
        let mut stored = witnesses();
        stored.note_reboot(0);
        set_witnesses(stored);
        contradict();
        for is_same in [false, true] {
            compared(is_same);
            assert_eq!(witnesses().contradiction().is_none(), is_same);
        }
    }
}
