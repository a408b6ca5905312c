//! What the name of a property means to Spring Boot.

/// The form in which Boot compares names: outside brackets, it ignores case, `-` and `_`.
pub(super) fn uniform(key: &str) -> String {
    let mut uniform = String::with_capacity(key.len());
    let mut is_bracketed = false;
    for character in key.chars() {
        is_bracketed = character == '[' || (is_bracketed && character != ']');
        match character {
            _ if is_bracketed => uniform.push(character),
            '-' | '_' => {}
            _ => uniform.push(character.to_ascii_lowercase()),
        }
    }
    uniform
}

/// The name of the outermost list that a property is a part of.
pub(super) fn list_of(key: &str) -> Option<&str> {
    confman_core::wire::layers::rule::outer_lists(key).next()
}

/// Whether it is the condition of a document. Boot would refuse the source, or skip it and keep its last values.
pub(super) fn is_condition(key: &str) -> bool {
    let name = setting(key);
    name == "spring.profiles" || name.starts_with("spring.config.activate.")
}

/// Whether Boot reads it to find the profiles.
pub(super) fn is_about_profiles(key: &str) -> bool {
    setting(key).starts_with("spring.profiles.")
}

/// Whether Boot refuses it once the profiles are known (`InvalidConfigDataPropertyException`).
pub(super) fn activates_profiles(key: &str) -> bool {
    matches!(setting(key).strip_prefix("spring.profiles."), Some("active" | "include" | "default"))
}

fn setting(key: &str) -> String {
    uniform(list_of(key).unwrap_or(key))
}
