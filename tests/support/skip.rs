/// Records that a test was skipped, and why. `scripts/test` lists the skipped tests at its end.
pub fn skip(why: &str) {
    eprintln!("skipped: {why}");
    if let Some(file) = std::env::var_os("CONFMAN_SKIPS") {
        let mut file = std::fs::OpenOptions::new().append(true).open(file).expect("the list of skipped tests");
        std::io::Write::write_all(&mut file, format!("{why}\n").as_bytes()).expect("the list of skipped tests");
    }
}
