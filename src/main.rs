//! `confman`: see `confman help`.

mod manual;

use std::alloc::{GlobalAlloc, Layout};
use std::process::ExitCode;

use confman_real::Runtime;
use confman_server::node::Node;
use libmimalloc_sys as mi;

/// With many threads, the allocator of glibc takes a quarter of the CPU time of a leader, and keeps freed memory.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// The crate `mimalloc` always names the alignment, which doubles the cost of an allocation.
struct MiMalloc;

/// Every block of mimalloc has this alignment.
const ALIGNMENT: usize = size_of::<usize>();

// SAFETY: each function passes its arguments to the function of mimalloc that has the same contract.
unsafe impl GlobalAlloc for MiMalloc {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (size, align) = (layout.size(), layout.align());
        // SAFETY: any size and any power of two are allowed.
        unsafe { if align <= ALIGNMENT { mi::mi_malloc(size) } else { mi::mi_malloc_aligned(size, align) }.cast() }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as in `alloc`.
        unsafe { mi::mi_zalloc_aligned(layout.size(), layout.align()).cast() }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller has the block from this allocator.
        unsafe { mi::mi_realloc_aligned(block.cast(), size, layout.align()).cast() }
    }

    unsafe fn dealloc(&self, block: *mut u8, _: Layout) {
        // SAFETY: as in `realloc`.
        unsafe { mi::mi_free(block.cast()) }
    }
}

fn main() -> ExitCode {
    confman_server::http::manual::provide(manual::FILES);
    // `scripts/dist` sets the variable. It is read here, so that a new commit rebuilds only this crate.
    let commit = option_env!("CONFMAN_COMMIT");
    // The generic code of Raft is compiled here, with the optimisation of this package.
    confman_cli::main(commit, |host, config, startup| {
        Box::pin(async move { Node::start::<Runtime>(host, config, &startup).await })
    })
}
