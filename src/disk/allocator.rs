//! Limits the memory that the program's allocator keeps after threads have freed it.

/// Gives the free pages back to the kernel. Call it after freeing much of what other threads allocated.
pub(crate) fn release_free_memory() {
    mimalloc::collect(true);
}
