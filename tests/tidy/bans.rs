//! Banned names, above all those that would bypass the host.

use crate::source::{Finding, Source, after_each, is_word, once_each};

/// The code that a ban applies to.
#[derive(Clone, Copy, PartialEq)]
pub enum Where {
    /// `src/`, except `real/`, `cli/`, `main.rs`, tests and comments. This is the code that the simulator runs.
    Simulated,
    /// All Rust code of the product and the simulator, including tests, but not comments.
    Code,
    /// All Rust text under `src/`, including comments.
    ProductText,
}

/// Banned patterns, where they are banned, and what to do instead.
pub const BANS: &[(Where, &[&str], &str)] = &[
    (Where::Simulated, &["std::fs", "tokio::fs"], "go through `Host::files`: the simulator has its own disk"),
    (Where::Simulated, &["std::net", "tokio::net"], "go through `Host::peers`: the simulator has its own network"),
    (Where::Simulated, &["std::thread"], "spawn a task through `Host::spawn`; only real/ has threads"),
    (Where::Simulated, &["SystemTime"], "ask `Host::clock` for `wall()`, or carry the time as data"),
    (Where::Simulated, &["Instant::now"], "ask `Host::clock` for `now()`"),
    (Where::Simulated, &["tokio::spawn", "tokio::task"], "spawn through `Host::spawn`"),
    (Where::Simulated, &["tokio::time"], "sleep through `Host::sleep` and bound work with `Host::until`"),
    (Where::Simulated, &["tokio::runtime", "tokio::signal", "tokio::process"], "only real/ and cli/ have a runtime"),
    (Where::Simulated, &["rand::rng(", "thread_rng", "getrandom"], "draw from a fork of `Host::entropy`"),
    (Where::Simulated, &["println!", "eprintln!", "print!", "eprint!"], "log with `tracing`"),
    (Where::Simulated, &["HashMap", "HashSet"], "use BTreeMap or BTreeSet: a hash order must reach nothing visible"),
    (Where::Simulated, &["unbounded_channel"], "use a bounded channel, its bound a limit with a name and a reason"),
    (Where::Simulated, &["select!"], "poll in a fixed order: `futures_util::future::select`, the older work first"),
    (Where::ProductText, &["madsim"], "the product does not know its simulator; that belongs in sim-tests/"),
    (Where::Code, &["todo!", "unimplemented!"], "finish it, or answer with an error that says so"),
    (Where::Code, &["dbg!"], "remove it, or log with `tracing`"),
    (Where::Code, &["#[ignore"], "a test runs or is deleted; what is slow goes where slow tests run"),
];

/// Types of `std::net` that are allowed, because they open no socket.
const ADDRESSES: &[&str] = &["IpAddr", "Ipv4Addr", "Ipv6Addr", "SocketAddr", "AddrParseError"];

/// Finds banned patterns.
pub fn check_bans(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        for (scope, patterns, instead) in BANS {
            let applies = match scope {
                Where::Simulated => source.is_simulated(),
                Where::ProductText => source.path.starts_with("src/"),
                Where::Code => true,
            };
            if !applies {
                continue;
            }
            let whole_lines = source.lines.iter().enumerate().map(|(at, line)| {
                (at, if *scope == Where::ProductText { line.text.as_str() } else { line.code.as_str() })
            });
            let expanded = source.expanded.iter().map(|(at, path)| (*at, path.as_str()));
            for (at, text) in whole_lines.chain(expanded) {
                if *scope == Where::Simulated && source.lines[at].in_tests {
                    continue;
                }
                for pattern in *patterns {
                    if after_each(text, pattern).into_iter().any(|rest| is_broken(pattern, rest)) {
                        findings.push(source.finding(at, format!("`{pattern}`: {instead}")));
                    }
                }
            }
        }
    }
    once_each(findings)
}

fn is_broken(pattern: &str, rest: &str) -> bool {
    // `std::fs` does not match `std::fsomething`. `println!` and `#[ignore` match regardless of the next character.
    let ends = !pattern.ends_with(is_word) || pattern.starts_with('#') || !rest.starts_with(is_word);
    let is_address = || {
        let names = rest.trim_start_matches("::");
        // `std::net::{...}` is checked by its expanded paths, which include the imported names.
        names.starts_with('{') || ADDRESSES.iter().any(|address| names.starts_with(address))
    };
    let names_target = rest.starts_with("!(target: ");
    ends && !names_target && !(pattern == "std::net" && is_address())
}
