#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(
    init: fuzz::write_seeds("files"),
    |data: &[u8]| fuzz::targets::files::run(data)
);
