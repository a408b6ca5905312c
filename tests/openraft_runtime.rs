//! Runs openraft's test suite for runtimes. It measures timers, so it is a program of its own, and no test runs beside it.

#[test]
fn openrafts_runtime_suite_passes_with_the_runtime_of_the_real_node() {
    openraft_rt::testing::Suite::<confman_real::Runtime>::test_all();
}
