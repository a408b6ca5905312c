//! Columns and numbers for the summaries of runs.

/// Two columns side by side, as indented lines.
pub fn columns(left: &[String], right: &[String]) -> String {
    let width = left.iter().map(|cell| cell.chars().count()).max().unwrap_or(0);
    let line = |row: usize| {
        let [left, right] = [left, right].map(|cells| cells.get(row).map_or("", String::as_str));
        format!("  {left:width$}  {right}").trim_end().to_owned() + "\n"
    };
    (0..left.len().max(right.len())).map(line).collect()
}

/// Formats a number with thousands separators.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped_by_thousands() {
        for (number, text) in [(0, "0"), (999, "999"), (1_000, "1,000"), (1_234_567, "1,234,567")] {
            assert_eq!(grouped(number), text);
        }
    }
}
