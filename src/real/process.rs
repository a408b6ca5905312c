//! What the operating system knows about this process, under the names that all Prometheus clients use.

use std::fs;

use confman_core::metrics::Metrics;

/// Adds the metrics of this process. Systems without `/proc` have none.
pub fn register_process_metrics(metrics: &Metrics) {
    metrics.register(|report| {
        let Some(usage) = read() else { return Ok(()) };
        report.counter("process_cpu_seconds", "CPU time in seconds, of user and system.", usage.cpu_s)?;
        report.gauge("process_resident_memory_bytes", "Resident memory.", usage.resident_bytes)?;
        report.gauge("process_virtual_memory_bytes", "Virtual memory.", usage.virtual_bytes)?;
        report.gauge("process_threads", "Threads.", usage.threads)?;
        report.gauge("process_start_time_seconds", "When the process started, as Unix time.", usage.started_s)?;
        report.gauge("process_open_fds", "Open files and connections.", usage.open_files)?;
        report.gauge("process_max_fds", "The limit of open files and connections.", usage.open_files_max)
    });
}

#[derive(Debug)]
struct Usage {
    cpu_s: f64,
    resident_bytes: f64,
    virtual_bytes: f64,
    threads: f64,
    started_s: f64,
    open_files: f64,
    open_files_max: f64,
}

/// See proc(5).
fn read() -> Option<Usage> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // The name before it is in parentheses, and may contain some itself. The first field after it is the third.
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let field = |number: usize| fields.get(number - 3)?.parse::<f64>().ok();
    // Before Linux 6.4, `rustix::param` panics in a program with file capabilities, which cannot read /proc/self/auxv.
    // SAFETY: sysconf(3) only returns a number.
    let (ticks_per_s, page_bytes) =
        unsafe { (libc::sysconf(libc::_SC_CLK_TCK) as f64, libc::sysconf(libc::_SC_PAGESIZE) as f64) };
    let system = fs::read_to_string("/proc/stat").ok()?;
    let booted_s: f64 = system.lines().find_map(|line| line.strip_prefix("btime "))?.trim().parse().ok()?;
    let limits = fs::read_to_string("/proc/self/limits").ok()?;
    let limit = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    Some(Usage {
        cpu_s: (field(14)? + field(15)?) / ticks_per_s,
        resident_bytes: field(24)? * page_bytes,
        virtual_bytes: field(23)?,
        threads: field(20)?,
        started_s: booted_s + field(22)? / ticks_per_s,
        // One of them is the folder that is being read.
        open_files: fs::read_dir("/proc/self/fd").ok()?.count().saturating_sub(1) as f64,
        open_files_max: limit.split_whitespace().next()?.parse().unwrap_or(f64::INFINITY),
    })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn the_usage_is_that_of_this_process() {
        let usage = read().expect("Linux has /proc");
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970").as_secs_f64();
        assert!((now - 3600.0..=now + 2.0).contains(&usage.started_s), "{usage:?} at {now}");
        assert!(usage.resident_bytes > 1e6 && usage.virtual_bytes >= usage.resident_bytes, "{usage:?}");
        assert!(
            usage.threads >= 1.0 && usage.open_files >= 3.0 && usage.open_files < usage.open_files_max,
            "{usage:?}"
        );
        // Each look takes processor time, so the number of looks until the next tick does not depend on other processes.
        assert!((0..1_000_000).any(|_| read().expect("as before").cpu_s > usage.cpu_s), "{usage:?}");
    }
}
