//! References between the entries of a namespace: `${db.host}` in a string is the text of that entry, and `$${` is `${`.

use std::collections::BTreeMap;

/// The maximum size of a resolved value, and of all that one [`Resolver`] reads and makes.
const VALUE_BYTES_MAX: usize = 1 << 20;
const TOTAL_BYTES_MAX: usize = 32 << 20;

/// An entry, as far as references depend on it.
pub(crate) struct Referent {
    pub text: String,
    /// Only a string has references.
    pub is_string: bool,
    pub is_secret: bool,
}

pub(crate) enum Unresolved<E> {
    /// Says why, and names the key. It quotes no part of a secret.
    Broken(String),
    TooLarge,
    Unreadable(E),
}

/// Resolves each entry once. `find` also learns whether the text of a secret is needed.
pub(crate) struct Resolver<F> {
    find: F,
    /// `None` while an entry waits for another one.
    known: BTreeMap<String, Option<Referent>>,
    bytes: usize,
}

/// An entry that is being resolved.
struct Open {
    key: String,
    stored: Referent,
    /// How much of the stored text is resolved, and to what.
    read: usize,
    text: String,
}

pub(crate) fn has_references(text: &str) -> bool {
    text.contains("${")
}

impl<E, F: FnMut(&str, bool) -> Result<Option<Referent>, E>> Resolver<F> {
    pub fn new(find: F) -> Resolver<F> {
        Resolver { find, known: BTreeMap::new(), bytes: 0 }
    }

    pub fn resolve(&mut self, key: &str, stored: Referent) -> Result<&str, Unresolved<E>> {
        if !self.known.contains_key(key) {
            let mut path = vec![self.open(key, stored)];
            while !path.is_empty() {
                if let Err(error) = self.step(&mut path) {
                    path.iter().for_each(|open| drop(self.known.remove(&open.key)));
                    return Err(error);
                }
            }
        }
        Ok(&self.known[key].as_ref().expect("nothing waits any more").text)
    }

    fn open(&mut self, key: &str, stored: Referent) -> Open {
        self.bytes += key.len() + stored.text.len() + size_of::<Open>();
        self.known.insert(key.to_owned(), None);
        Open { key: key.to_owned(), stored, read: 0, text: String::new() }
    }

    /// Takes the last entry of the path past its next reference, or to the entry that this needs first.
    fn step(&mut self, path: &mut Vec<Open>) -> Result<(), Unresolved<E>> {
        let Open { key, stored, read, text } = path.last_mut().expect("the caller has checked it");
        let broken = |why: &str| Err(Unresolved::Broken(format!("{key:?} {why}")));
        let (rest, is_secret) = (&stored.text[*read..], stored.is_secret);
        if text.len() > VALUE_BYTES_MAX {
            return broken("would have more than 1 MiB");
        } else if self.bytes > TOTAL_BYTES_MAX {
            return Err(Unresolved::TooLarge);
        } else if rest.is_empty() {
            let Open { key, stored, text, .. } = path.pop().expect("it was just seen");
            self.known.insert(key, Some(Referent { text, ..stored }));
            return Ok(());
        }
        let (length, added) = match rest.find("${").filter(|_| stored.is_string) {
            None => (rest.len(), [rest, ""]),
            Some(at) if rest[..at].ends_with('$') => (at + 2, [&rest[..at], "{"]),
            Some(at) => {
                let Some((name, _)) = rest[at + 2..].split_once('}') else {
                    return broken("has a ${ without an end. Write $${ for these two characters");
                };
                let exposes = || broken(&format!("refers to the secret {name:?}, and must be a secret too"));
                match self.known.get(name) {
                    Some(Some(source)) if source.is_secret && !is_secret => return exposes(),
                    Some(Some(source)) => (at + name.len() + 3, [&rest[..at], &source.text]),
                    Some(None) => return broken(&format!("refers to {name:?} in a cycle")),
                    None => {
                        let next = match (self.find)(name, is_secret).map_err(Unresolved::Unreadable)? {
                            Some(source) if source.is_secret && !is_secret => return exposes(),
                            Some(source) => self.open(name, source),
                            None if is_secret => return broken("is a secret, and refers to a key that does not exist"),
                            None => {
                                return broken(&format!(
                                    "refers to {:?}, which does not exist",
                                    format!("{name:.512}")
                                ));
                            }
                        };
                        path.push(next);
                        return Ok(());
                    }
                }
            }
        };
        self.bytes += added[1].len();
        text.extend(added);
        *read += length;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(text: &str, is_secret: bool) -> String {
        let find = |key: &str, _| {
            let text = match (key, key.parse::<i32>()) {
                ("host" | "secret", _) | (_, Ok(0)) => "h".to_owned(),
                ("json" | "cycle", _) => "${a}".to_owned(),
                ("leak", _) => "${secret}".to_owned(),
                ("escaped", _) => "$${host}".to_owned(),
                (_, Ok(n @ 1..)) => format!("${{{}}}", n - 1),
                (_, Ok(n)) => format!("${{{}}}", n + 1).repeat(2),
                _ => return Ok::<_, ()>(None),
            };
            Ok(Some(Referent { text, is_string: key != "json", is_secret: key == "secret" }))
        };
        match Resolver::new(find).resolve("a", Referent { text: text.to_owned(), is_string: true, is_secret }) {
            Ok(text) => text.to_owned(),
            Err(Unresolved::Broken(why)) => why,
            Err(_) => "too large".to_owned(),
        }
    }

    #[test]
    fn a_reference_resolves_or_says_why_not() {
        for (text, is_secret, expected) in [
            ("$ $$ ${host}:${host} $${host} ${escaped} ${json}", false, "$ $$ h:h ${host} ${host} ${a}"),
            ("${20000}", false, "h"),
            ("${secret}", true, "h"),
            ("${secret}", false, r#""a" refers to the secret "secret", and must be a secret too"#),
            ("${secret}${leak}", true, r#""leak" refers to the secret "secret", and must be a secret too"#),
            ("${cycle}", false, r#""cycle" refers to "a" in a cycle"#),
            ("${typo}", false, r#""a" refers to "typo", which does not exist"#),
            ("pass${word}", true, r#""a" is a secret, and refers to a key that does not exist"#),
            ("${-60}", false, r#""-21" would have more than 1 MiB"#),
        ] {
            assert_eq!(resolved(text, is_secret), expected);
        }
    }
}
