//! Limits the memory and the time of a call. A length field in its input must not raise them.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::time::{Duration, Instant};

/// Under a fuzzer, with its instrumentation. Inputs take milliseconds.
const TIME_MAX: Duration = Duration::from_secs(1);

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

thread_local! {
    static LIVE: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
 static TOTAL: Cell<usize> = const { Cell::new(0) };
}

fn count(bytes: isize) {
    // A thread that ends may free memory after its counters are destroyed.
    let _ = TOTAL.try_with(|total| total.set(total.get() + bytes.max(0) as usize));
    let _ = LIVE.try_with(|live| {
        live.set(live.get() + bytes);
        let _ = PEAK.try_with(|peak| peak.set(peak.get().max(live.get())));
    });
}

// SAFETY: every call is passed to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        // SAFETY: the caller upholds the same contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        // SAFETY: the caller upholds the same contract.
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        // SAFETY: the caller upholds the same contract.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(size as isize - layout.size() as isize);
        // SAFETY: the caller upholds the same contract.
        unsafe { System.realloc(pointer, layout, size) }
    }
}

/// Runs `work`. Panics if it held more than `bytes_max` of this thread's memory at once.
pub fn bounded<T>(bytes_max: usize, work: impl FnOnce() -> T) -> T {
    let before = LIVE.get();
    PEAK.set(before);
    let begun = Instant::now();
    let done = work();
    // Tests must not depend on the speed of the machine.
    assert!(cfg!(test) || begun.elapsed() < TIME_MAX, "it took {:?}", begun.elapsed());
    let taken = PEAK.get() - before;
    assert!(taken <= bytes_max as isize, "{taken} bytes were allocated, and {bytes_max} are the bound");
    done
}

/// Runs a parser on this many bytes. The sum of its allocations is a measure of its work that is the same on all machines.
pub fn in_proportion<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    let (before, bytes) = (TOTAL.get(), bytes.max(64));
    let done = bounded(bytes * 1024, work);
    let total = TOTAL.get() - before;
    assert!(total <= bytes * 4096, "{total} bytes were allocated in all, for a text of {bytes}");
    done
}
