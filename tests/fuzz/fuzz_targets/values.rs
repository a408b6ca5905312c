#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(
    init: fuzz::write_seeds("values"),
    |data: &[u8]| fuzz::targets::values::run(data)
);
