//! The local time zone, from `TZ` or the settings of the system.

/// The number of seconds by which local time is ahead of UTC at a Unix time. 0 for a time that the system cannot represent.
pub fn offset_at(unix_seconds: i64) -> i64 {
    // SAFETY: localtime_r(3) only fills `local`, which is plain data and valid as zeros. It reads the environment, which
    // this program never changes.
    unsafe {
        let mut local: libc::tm = std::mem::zeroed();
        let result = libc::localtime_r(&(unix_seconds as _), &mut local);
        if result.is_null() { 0 } else { local.tm_gmtoff as _ }
    }
}
