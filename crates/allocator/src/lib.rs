//! Keeps glibc's allocator from hoarding freed memory. This is a separate crate because the calls
//! need unsafe code. With another C library, they do nothing.

/// Makes all threads share one arena, whatever `MALLOC_ARENA_MAX` says. Call this before the first
/// thread starts.
///
/// By default, requests rotate through up to eight arenas for each core, and each keeps its peak.
pub fn use_one_arena() {
    // SAFETY: the call takes plain numbers, and only sets a limit.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
    }
}

/// Returns the free pages to the kernel, including those between blocks that are in use.
pub fn trim() {
    // SAFETY: the call takes a plain number, and locks each arena while it works.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::malloc_trim(0);
    }
}
