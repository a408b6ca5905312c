//! The text of a message for Slack: a line for each event, and a link for each change request.

use std::collections::BTreeSet;

use confman_core::base::limits::limits;
use confman_core::wire::AuditEvent;

limits! {
    /// The number of events that a text for people names, and the length of each text of a user in it.
    LINES_MAX: usize = 20;
    QUOTED_CHARS_MAX: usize = 300;
    /// Slack advises 4,000 characters for a text, and cuts it at 40,000.
    SLACK_BYTES_MAX: usize = 3900;
}

pub(super) fn text(events: &[AuditEvent], console_page: Option<&str>) -> String {
    if events.is_empty() {
        return "This is a test of a Confman hook.".to_owned();
    }
    let mut count = events.len().min(LINES_MAX.get());
    loop {
        let named = &events[..count];
        let links = console_page.map(|page| links(named, page)).unwrap_or_default();
        let room = SLACK_BYTES_MAX.get().saturating_sub(links.len());
        let mut text = named.iter().map(line).collect::<Vec<_>>().join("\n");
        if text.len() >= room && count > 1 {
            count -= 1;
            continue;
        }
        text.truncate(text.floor_char_boundary(room));
        if count < events.len() {
            text += &format!("\nand {} more", events.len() - count);
        }
        return text + &links;
    }
}

fn line(event: &AuditEvent) -> String {
    let subject = [event.namespace.as_str(), event.key.as_deref().unwrap_or_default()].join(" ");
    let mut line = format!("{}: {} {}", quoted(&event.actor), event.action, escaped(subject.trim()));
    for (label, text) in [(" = ", &event.new_value), (": ", &event.detail), (", override: ", &event.override_reason)] {
        line.extend(text.as_deref().map(|text| format!("{label}{}", quoted(text))));
    }
    line
}

/// Slack makes a link of a bare URL, so the message needs no markup. The text of a user never has a line of its own.
fn links(events: &[AuditEvent], console_page: &str) -> String {
    let ids: BTreeSet<_> = events.iter().filter_map(|event| event.change.as_deref()).collect();
    ids.iter().map(|id| format!("\n{console_page}#/changes?id={id}")).collect::<String>()
}

/// The text of a user on one line, in which Slack finds no mention and no link markup.
fn quoted(text: &str) -> String {
    let mut short: String = text.chars().take(QUOTED_CHARS_MAX.get()).collect();
    short.extend((short.len() < text.len()).then_some('…'));
    escaped(&short)
}

fn escaped(text: &str) -> String {
    text.replace(char::is_control, " ").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_a_user_mentions_nobody() {
        assert_eq!(quoted("<!channel> &\n<http://a|b>"), "&lt;!channel&gt; &amp; &lt;http://a|b&gt;");
    }
}
