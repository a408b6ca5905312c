//! `sim`: runs simulated clusters with faults from seeds.

/// Faster than the allocator of the system. Runs allocate and free memory all the time.
#[global_allocator]
static MEMORY: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[cfg(madsim)]
fn main() -> std::process::ExitCode {
    sim_tests::commands::main()
}

#[cfg(not(madsim))]
fn main() -> std::process::ExitCode {
    eprintln!("the simulator needs `--cfg madsim` in RUSTFLAGS; `make sim SEED=1` adds it");
    std::process::ExitCode::from(2)
}
