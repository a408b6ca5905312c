//! The format of the files with the events of a node. Each line is a JSON array: a CRC-32C, and the event that it covers.

pub const CURRENT: &str = "events.jsonl";
pub const PREVIOUS: &str = "events.old.jsonl";

/// The line of an event, with its line break.
pub fn encode(event: &str) -> String {
    format!("[{},{event}]\n", crc32c::crc32c(event.as_bytes()))
}

/// The event of a line without its line break. `None` if the line is invalid.
pub fn decode(line: &[u8]) -> Option<&str> {
    let (checksum, event) = std::str::from_utf8(line).ok()?.strip_prefix('[')?.strip_suffix(']')?.split_once(',')?;
    (checksum == crc32c::crc32c(event.as_bytes()).to_string()).then_some(event)
}

/// The offset of the first damaged line. The file is not synced, so a crash can leave zeros, or half a line at its end.
pub fn first_damage(file: &[u8]) -> Option<u64> {
    let mut offset = 0;
    for line in file.split_inclusive(|byte| *byte == b'\n') {
        let is_damaged = match line.split_last()? {
            (b'\n', text) => decode(text).is_none() && !text.windows(2).any(|bytes| bytes == [0, 0]),
            // Only the line break is wrong.
            (_, text) => decode(text).is_some(),
        };
        if is_damaged {
            return Some(offset);
        }
        offset += line.len() as u64;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_bit_is_damage_and_a_torn_end_is_not() {
        let file = encode(r#"{"voters":[1,2]}"#).repeat(2).into_bytes();
        for at in 0..file.len() {
            assert_eq!(first_damage(&file[..=at]), None);
            for bit in 0..8 {
                let mut changed = file.clone();
                changed[at] ^= 1 << bit;
                assert!(first_damage(&changed).is_some_and(|offset| offset <= at as u64), "bit {bit} of byte {at}");
            }
        }
    }
}
