//! Limits the memory that the C library's allocator keeps after threads have freed it.

/// Makes all threads that start after this call share two malloc arenas.
///
/// By default each thread gets an arena of its own, and memory that is freed there is not reused by other threads. The
/// dashboard reads a host in many short-lived threads, so on 10,000 partitions that costs about 60 MiB.
#[cfg(all(feature = "tui", target_env = "gnu"))]
#[expect(unsafe_code, reason = "no safe crate offers mallopt")]
pub(crate) fn share_malloc_arenas() {
    // SAFETY: the call takes two numbers and touches no memory of ours. If it fails, the default stays.
    let _ = unsafe { nix::libc::mallopt(nix::libc::M_ARENA_MAX, 2) };
}

/// Does nothing: only glibc has an arena for each thread.
#[cfg(all(feature = "tui", not(target_env = "gnu")))]
pub(crate) fn share_malloc_arenas() {}

/// Gives the free pages of all arenas back to the kernel. Call it after freeing much of what other threads allocated.
#[cfg(target_env = "gnu")]
#[expect(unsafe_code, reason = "no safe crate offers malloc_trim")]
pub(crate) fn release_free_memory() {
    // SAFETY: the call takes a number, locks each arena, and touches only memory that is free.
    let _ = unsafe { nix::libc::malloc_trim(0) };
}

/// Does nothing: only glibc has an arena for each thread.
#[cfg(not(target_env = "gnu"))]
pub(crate) fn release_free_memory() {}
